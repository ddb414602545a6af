// A periodic job can run between two serial operations, but only after both concurrent ones. That difference is no race.
import type { Access } from '../../access/access.js';
import { isWrite } from '../../access/conflicts.js';
import { groupBy } from '../../search/timeline.js';
import { ConflictIndex } from './conflict-index.js';
import type { TrialRun } from './trial.js';

/** Whether a poller may have changed data during the pause of a serial order. */
export function hasJobInPause({ spans: [first, second], accesses }: TrialRun, polls: ReadonlySet<string>): boolean {
  if (second === undefined) return false;
  const paused = accesses.filter(({ sent }) => sent.atUs > first!.endMs * 1000 && sent.atUs < second.startMs * 1000);
  return paused.some(({ shape }) => polls.has(shape)) && paused.some(isWrite);
}

/** Whether no two requests or rounds of background work that conflict were in flight together. It needs the owners. */
export function ranOneAtATime(accesses: readonly Access[]): boolean {
  // A job from a queue is part of the operation that submitted it.
  if (accesses.some(({ work }) => work.kind === 'job')) return false;
  const rounds = [...groupBy(accesses, ({ work }) => work.id).values()]
    .flatMap(roundsOf)
    .filter((round) => round.some(({ reply }) => reply?.isEmpty !== true))
    .sort((a, b) => a[0]!.sent.order - b[0]!.sent.order);
  let open: Access[][] = [];
  for (const round of rounds) {
    open = open.filter((other) => (other.at(-1)!.reply?.sent.order ?? Infinity) > round[0]!.sent.order);
    const others = new ConflictIndex(open.flat());
    if (round.some((access) => others.conflictsWith(access))) return false;
    open.push(round);
  }
  return true;
}

/** A background loop starts a new round whenever it repeats its first statement. */
function roundsOf(chain: readonly Access[]): Access[][] {
  const { work, shape } = chain[0]!;
  let number = 0;
  return [...groupBy(chain, (one) => (work.kind === 'background' && one.shape === shape ? ++number : number)).values()];
}
