// Treats the rounds of an in-memory worker as separate jobs. When requests take turns, one worker of a pool may run all their
// tasks, which then look like one piece of work that cannot race with itself. During a hold, another worker would take over.
import type { Access } from '../access/access.js';
import { append, type NonEmpty } from '../../../runtime/collections/lists.js';

/** The time in which one client request ran. */
interface Turn {
  readonly startUs: number;
  readonly endUs: number;
}

/** Background work that starts later than this after a response is taken for a poller. */
const LAG_MAX_US = 1_000_000;

/** Splits each background loop that runs only after requests into jobs. `turnAt` gives the last request started by a time. */
export function withWorkerTasks(accesses: readonly Access[], turnAt: (atUs: number) => Turn | undefined): Access[] {
  // First cut each background loop into rounds. A shape that is also sent long after any request, or before all, is a poll.
  const pollShapes = new Set<string>();
  const roundsByLoop = new Map<string, NonEmpty<Access>[]>();
  for (const access of accesses) {
    const { work, shape, sent } = access;
    if (work.kind !== 'background') continue;
    const turn = turnAt(sent.atUs);
    if (turn === undefined || sent.atUs > turn.endUs + LAG_MAX_US) pollShapes.add(shape);
    const round = roundsByLoop.get(work.id)?.at(-1);
    // A new round starts if the loop was idle when the latest request came, or if it repeats its first statement.
    const lastReply = round?.at(-1)?.reply?.received;
    const wasIdle = lastReply !== undefined && turn !== undefined && lastReply.atUs < turn.startUs;
    if (round === undefined || wasIdle || round[0].shape === shape) append(roundsByLoop, work.id, [access]);
    else round.push(access);
  }
  // Then make each round a job, unless its loop has only one round or starts any round with a poll.
  const moved = new Map<Access, Access>();
  for (const rounds of roundsByLoop.values()) {
    if (rounds.length === 1 || rounds.some(([first]) => pollShapes.has(first.shape))) continue;
    for (const round of rounds) {
      const { id, work: loop, sent: started } = round[0];
      const work = { ...loop, id, kind: 'job', started } as const;
      for (const access of round) moved.set(access, { ...access, work });
    }
  }
  return accesses.map((access) => moved.get(access) ?? access);
}
