import { isSessionOf } from '../../../scheduler/remote/index.js';
import type { RequestFailure, SchedulerClient } from '../../client/scheduler-client.js';
import type { LogChunk } from '../../run-logs/lines.js';

type AttemptId = Pick<LogChunk, 'executionId' | 'attempt' | 'fencingToken'>;

/** Between one and two times this many attempts are remembered. Each takes at most 1 kB. */
const REMEMBERED = 10_000;

/** Knows which token was given an attempt. Only that token may add to the attempt's log. */
export class AttemptOwners {
  #recent = new Map<string, string>();
  #earlier = new Map<string, string>();

  /** Call when an attempt is sent to a worker. That saves reading its run. */
  remember(id: AttemptId, owner: string): void {
    if (this.#recent.size >= REMEMBERED) [this.#earlier, this.#recent] = [this.#recent, new Map<string, string>()];
    this.#recent.set(keyOf(id), owner);
  }

  async wasGiven(client: SchedulerClient, id: AttemptId, owner: string): Promise<boolean | RequestFailure> {
    if ((this.#recent.get(keyOf(id)) ?? this.#earlier.get(keyOf(id))) === owner) return true;
    const reply = await client.ask({ type: 'show', executionId: id.executionId });
    if (!reply.ok) return reply;
    const run = reply.result.type === 'shown' ? reply.result.execution : null;
    const holder =
      run?.history.find(({ attempt }) => attempt === id.attempt) ?? (run?.attempt === id.attempt ? run.claim : null);
    if (holder === null || !isSessionOf(holder.worker, owner)) return false;
    this.remember(id, owner);
    return true;
  }
}

function keyOf({ executionId, attempt, fencingToken }: AttemptId): string {
  return `${fencingToken} ${attempt} ${executionId}`;
}
