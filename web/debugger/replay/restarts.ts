import type { StateChange } from '../../../sim/explanation/state/state-changes.js';
import { endsIncarnation, findEvent, NO_EVENT, seriesOf, type Timeline } from '../timeline/timeline.js';
import { differences } from './differences.js';
import type { ActorStart } from './start-log.js';
import type { RecordedTurn, TurnRecorder } from './turn-recorder.js';

export interface Restart<Stored = unknown> extends ActorStart<Stored> {
  readonly actor: string;
  /** How the new state differs from the old. Known only if the actor ran a handler both before and after. */
  readonly changes: readonly StateChange[] | undefined;
}

/** Returns the actors that restart at an event: a node's restart, an actor's restart, or its first handler call after either. */
export function restartsAt(timeline: Timeline, recorder: TurnRecorder, event: number): readonly Restart[] {
  const { kind, type, actor, lane } = seriesOf(timeline, event);
  const node = timeline.lanes[lane] ?? '';
  const stepOf = (other: number): number => timeline.step[other] ?? 0;
  const turnOf = (other: number): RecordedTurn | undefined => recorder.turnAt(node, stepOf(other));
  const isNodeStart = kind === 'observation' && actor === '' && type === 'node-started';
  const isActorRestart = kind === 'observation' && type === 'actor-restarted';
  const turn = kind === 'turn' ? turnOf(event) : undefined;
  const isFirstTurn = turn !== undefined && turn.segment.turns[0] === turn;
  if (!isNodeStart && !isActorRestart && !isFirstTurn) return [];
  const { nth, lastSteps } = incarnationBefore(timeline, isNodeStart ? event + 1 : event, lane);
  const startOf = (name: string, untilStep: number): ActorStart =>
    recorder.starts.between(node, nth, name, lastSteps.get(name) ?? 0, untilStep);
  if (isFirstTurn) {
    const isRestart = turn.segment.beforeRestart !== undefined || (nth > 0 && !lastSteps.has(actor));
    return isRestart ? [{ actor, ...startOf(actor, stepOf(event)), changes: changesOf(recorder, turn) }] : [];
  }
  const firstTurns = firstTurnsAfter(timeline, event, lane);
  const changesIn = (name: string): Restart['changes'] => changesOf(recorder, turnOf(firstTurns.get(name) ?? NO_EVENT));
  if (isActorRestart) return [{ actor, ...startOf(actor, stepOf(event) + 1), changes: changesIn(actor) }];
  if (nth === 0) return [];
  const roots = recorder.starts.atNodeStart(node, nth);
  const children = [...firstTurns]
    .filter(([name, first]) => !roots.has(name) && turnOf(first)?.segment.beforeRestart !== undefined)
    .map(([name, first]) => [name, startOf(name, stepOf(first))] as const);
  return [...roots, ...children].map(([name, start]) => ({ actor: name, ...start, changes: changesIn(name) }));
}

/** Which start of the node came last before an event, counted from 0, and each actor's last step since that start. */
function incarnationBefore(
  timeline: Timeline,
  event: number,
  lane: number,
): { readonly nth: number; readonly lastSteps: ReadonlyMap<string, number> } {
  let nth = -1;
  const lastSteps = new Map<string, number>();
  for (let earlier = 0; earlier < event; earlier++) {
    const series = seriesOf(timeline, earlier);
    if (series.lane !== lane) continue;
    if (series.kind === 'turn') lastSteps.set(series.actor, timeline.step[earlier] ?? 0);
    else if (series.actor === '' && series.type === 'node-started') {
      nth++;
      lastSteps.clear();
    }
  }
  return { nth, lastSteps };
}

/** Each actor's next handler call, before the node goes down. */
function firstTurnsAfter(timeline: Timeline, event: number, lane: number): ReadonlyMap<string, number> {
  const firstTurns = new Map<string, number>();
  findEvent(timeline, event, 1, (series, later) => {
    if (series.lane === lane && series.kind === 'turn' && !firstTurns.has(series.actor))
      firstTurns.set(series.actor, later);
    return series.lane === lane && endsIncarnation(series);
  });
  return firstTurns;
}

function changesOf(recorder: TurnRecorder, turn: RecordedTurn | undefined): Restart['changes'] {
  if (turn?.segment.beforeRestart === undefined || turn.segment.turns[0] !== turn) return undefined;
  return differences(recorder.replay(turn.segment.beforeRestart).after, turn.segment.snapshot);
}
