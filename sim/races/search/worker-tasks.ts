// When requests take turns, one worker of a pool in memory may run all their tasks. Another worker would take over during a hold.
import type { Access } from '../access/access.js';

interface Turn {
  readonly startUs: number;
  readonly endUs: number;
}

/** Background work that starts later than this after a response is taken for a poller. */
const LAG_MAX_US = 1_000_000;

/**
 * Splits each background loop that runs only after requests into jobs, so that its rounds can race with each other.
 * @param turnAt Returns the last request that had started at a time.
 */
export function withWorkerTasks(accesses: readonly Access[], turnAt: (atUs: number) => Turn | undefined): Access[] {
  const polls = new Set<string>();
  const loops = new Map<string, Access[][]>();
  for (const access of accesses) {
    const { work, shape, sent } = access;
    if (work.kind !== 'background') continue;
    const turn = turnAt(sent.atUs);
    if (turn === undefined || sent.atUs > turn.endUs + LAG_MAX_US) polls.add(shape);
    const rounds = loops.get(work.id) ?? [];
    loops.set(work.id, rounds);
    const round = rounds.at(-1);
    const wasIdle = (round?.at(-1)!.reply?.received?.atUs ?? Infinity) < (turn?.startUs ?? 0);
    if (round === undefined || wasIdle || round[0]!.shape === shape) rounds.push([access]);
    else round.push(access);
  }
  const moved = new Map<Access, Access>();
  for (const rounds of loops.values()) {
    if (rounds.length === 1 || rounds.some(([first]) => polls.has(first!.shape))) continue;
    for (const round of rounds) {
      const { id, work: loop, sent: started } = round[0]!;
      const work = { ...loop, id, kind: 'job', started } as const;
      for (const access of round) moved.set(access, { ...access, work });
    }
  }
  return accesses.map((access) => moved.get(access) ?? access);
}
