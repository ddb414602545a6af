import { nodeOf } from '../../../runtime/actor/address.js';
import type { Failure } from './failure.js';
import { rarity, scoreMentions } from './mentions.js';
import type { TurnEvent } from './story-event.js';
import { actorAddressOf, type Turn } from '../capture/turn.js';

const TURNS_MAX = 8;
const CAUSES_MAX = 40;
const EVIDENCE_TURNS_MAX = 4;
const LOOPS_MAX = 2;
/** To find out what a stuck cluster keeps doing, `loopsOf` looks only at the last eighth of the run. */
const PARTS = 8;
/**
 * Handler calls are scored to decide which ones appear in the explanation of a violation. These are the weights.
 * `scoresOf` shows what each one rewards.
 */
const WEIGHT = Object.freeze({
  cause: 12,
  onward: 4,
  subject: 1.5,
  evidence: 6,
  observed: 2,
  node: 2,
  actor: 3,
  timeout: 4,
  near: 6,
});
const LEAST_WORTH = 9;

/** Picks the actor turns that best explain a failure: first the direct causes, then other turns by relevance score. */
export function chooseTurns(failure: Failure, room: number): readonly TurnEvent[] {
  if (failure.isOfStorage && failure.focus === undefined)
    return lastWritesOf(failure)
      .slice(-room)
      .map((turn) => failure.eventOf(turn, false));
  const causes = causesOf(failure, failure.focus);
  const loops = loopsOf(failure);
  const count = Math.min(room, TURNS_MAX);
  const keys = [...new Set([...keyTurnsOf(failure, causes), ...loops.keys()])]
    .filter((turn) => !failure.isOfProcess(turn))
    .slice(0, count);
  // The steps of processes explain a failure in a process, so actors appear only as direct causes.
  const isInProcess = failure.focus !== undefined && failure.isOfProcess(failure.focus);
  return (isInProcess ? keys : withBest(failure, keys, scoresOf(failure, causes), count)).map((turn) => {
    const repeats = loops.get(turn);
    return { ...failure.eventOf(turn, keys.includes(turn)), ...(repeats === undefined ? {} : { repeats }) };
  });
}

/**
 * For each storage method (`put`, `append`, `snapshot` and so on), finds the last handler call that used it. Only nodes
 * involved in the failure are searched.
 */
function lastWritesOf({ past, nodes }: Failure): readonly Turn[] {
  const own = past.filter(({ node }) => nodes.has(node));
  return [...new Set(new Map(own.flatMap((turn) => (turn.writes ?? []).map((method) => [method, turn]))).values())];
}

function keyTurnsOf(failure: Failure, causes: readonly Turn[]): readonly Turn[] {
  const { focus, evidenceTurns, sources, past, turns, subjects } = failure;
  const named = subjects.named.flatMap(({ value }) => turns.get(String(value)) ?? []);
  if (focus === undefined) return named;
  const isOwn = (turn: Turn): boolean => actorAddressOf(turn) === actorAddressOf(focus);
  const sender = focus.kind === 'message' ? causes[1] : undefined;
  // `causes` leads backwards in time from `focus`. If `focus` handled a reply, the same actor appears earlier in that
  // chain, where it sent the request.
  const asking = causes.slice(1).find(isOwn);
  const starts = past.filter((turn) => turn.type === 'start' && isOwn(turn) && turn.atUs <= focus.atUs);
  const restart = starts.slice(1).at(-1);
  return [focus, ...sources, ...evidenceTurns.slice(-EVIDENCE_TURNS_MAX), sender, asking, restart, ...named].filter(
    (turn) => turn !== undefined,
  );
}

/** Returns the actor turn `from`, then the turn that caused it, and so on. */
function causesOf({ turns }: Failure, from: Turn | undefined): readonly Turn[] {
  const causes: Turn[] = [];
  for (let turn = from; turn !== undefined && causes.length < CAUSES_MAX; turn = turns.get(turn.cause))
    causes.push(turn);
  return causes;
}

/**
 * For a liveness violation, finds what the stuck nodes keep doing, such as retrying a request. Handler calls near the
 * end of the run are grouped by actor and message type. Returns the last call of each of the two largest groups, with
 * the size of the group.
 */
function loopsOf(failure: Failure): ReadonlyMap<Turn, number> {
  const { violation, past, untilUs, subjects, focus } = failure;
  if (violation.kind !== 'eventually') return new Map();
  const isInvolved = (address: string): boolean =>
    subjects.nodes.size > 0
      ? subjects.nodes.has(nodeOf(address))
      : focus === undefined || address === actorAddressOf(focus);
  const loops = new Map<string, readonly [Turn, number]>();
  for (const turn of past) {
    if (failure.isOfProcess(turn)) continue;
    if (turn.atUs < untilUs - untilUs / PARTS || !(isInvolved(actorAddressOf(turn)) || isInvolved(turn.from))) continue;
    const sort = `${turn.actor} ${turn.type}`;
    loops.set(sort, [turn, (loops.get(sort)?.[1] ?? 0) + 1]);
  }
  const repeated = [...loops.values()].filter(([, count]) => count > 2);
  return new Map(repeated.sort(([, a], [, b]) => b - a).slice(0, LOOPS_MAX));
}

function scoresOf(failure: Failure, causes: readonly Turn[]): ReadonlyMap<Turn, number> {
  const { past, focus, subjects, nodes, evidenceTurns, sources } = failure;
  const focusPlace = focus === undefined ? -1 : past.indexOf(focus);
  const said = scoreMentions(past, (turn) => failure.observed(turn), subjects.named, focusPlace);
  const sorts = past.map((turn) => sortOf(failure, turn));
  const counts = new Map<string, number>();
  for (const sort of sorts) counts.set(sort, (counts.get(sort) ?? 0) + 1);
  const actors = new Set([...causes.slice(0, 2), ...evidenceTurns, ...sources].map(actorAddressOf));
  const nearEvidence = new Set(evidenceTurns.flatMap((turn) => causesOf(failure, turn).slice(0, 2)));
  const scoreOf = (turn: Turn, place: number): number => {
    const distance = causes.indexOf(turn);
    const nearness = focus === undefined ? 0 : 0.5 - Math.sqrt(Math.abs(place - focusPlace) / past.length);
    const isInvolved = focus === undefined ? nodes.has(turn.node) : actors.has(actorAddressOf(turn));
    return (
      (distance < 0 ? 0 : WEIGHT.cause / (1 + distance / WEIGHT.onward)) +
      said[place]! * WEIGHT.subject +
      (nearEvidence.has(turn) ? WEIGHT.evidence : 0) +
      (failure.observed(turn).length > 0 ? WEIGHT.observed : 0) +
      (nodes.has(turn.node) ? WEIGHT.node : 0) +
      (isInvolved ? WEIGHT.actor : 0) +
      // Timeouts score higher, because bugs are common in error-handling code.
      (isInvolved && turn.type === 'askTimedOut' ? WEIGHT.timeout : 0) +
      rarity(counts.get(sorts[place]!)!, past.length) / 2 +
      WEIGHT.near * nearness
    );
  };
  return new Map(past.map((turn, place) => [turn, scoreOf(turn, place)]));
}

/**
 * Adds the highest-scoring handler calls to `keys` until there are `count`. A call's score is reduced for each similar
 * call already chosen, so that the result is not a list of heartbeats.
 */
function withBest(
  failure: Failure,
  keys: readonly Turn[],
  scores: ReadonlyMap<Turn, number>,
  count: number,
): readonly Turn[] {
  const least = scores.size <= 2 * TURNS_MAX ? -Infinity : LEAST_WORTH;
  const left = [...scores]
    .filter(([turn, score]) => score > least && !isBystander(failure, turn) && !failure.isOfProcess(turn))
    .map(([turn, score]) => ({ turn, score, sort: sortOf(failure, turn) }));
  const chosen = [...keys];
  while (chosen.length < count) {
    const taken = chosen.map((turn) => sortOf(failure, turn));
    let best: { turn?: Turn; worth: number } = { worth: least };
    for (const { turn, score, sort } of left) {
      const worth = score / (1 + taken.filter((other) => other === sort).length);
      if (worth > best.worth && !chosen.includes(turn)) best = { turn, worth };
    }
    if (best.turn === undefined) break;
    chosen.push(best.turn);
  }
  return chosen;
}

/**
 * Whether an actor turn is irrelevant to the failure: it handles a timer or a start signal on an uninvolved node, and
 * has no effect outside its actor.
 */
function isBystander(failure: Failure, turn: Turn): boolean {
  const isSilent = turn.sent.length === 0 && failure.observed(turn).length === 0 && turn.writes === undefined;
  return isSilent && turn.kind !== 'message' && !failure.nodes.has(turn.node);
}

/** A key for grouping similar actor turns. */
function sortOf(failure: Failure, turn: Turn): string {
  let sort = `${turn.actor} ${turn.type}`;
  const observed = failure.observed(turn);
  if (observed.length === 0 && turn.writes === undefined) return sort;
  for (const word of new Set([...observed.map(({ type }) => type), ...(turn.writes ?? [])])) sort += ` ${word}`;
  return sort;
}
