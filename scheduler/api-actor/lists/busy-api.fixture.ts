import type { Operation } from '../../../protocols/coordinator/index.js';
import { raftCoordinator } from '../../../protocols/raft/coordinator/coordinator.js';
import type { Message } from '../../../runtime/schema/data.js';
import { exampleRun, SingleNode } from '../../single-node.fixture.js';
import { DEFAULT_SCHEDULER_OPTIONS } from '../../options.js';
import { DelayedReads } from '../../delayed-reads.fixture.js';
import { claimed } from '../../model/run/run.js';
import { doneKey } from '../../store/keys.js';
import { put } from '../../store/operations.js';
import { putInPlace } from '../../store/places.js';
import type { RunRecord } from '../../model/run/records.js';
import { api } from '../api.js';
import type { ListQuery, SchedulerAnswer, SchedulerRequest } from '../../requests/messages.js';

type Listed = Extract<SchedulerAnswer, { type: 'listed' }>;
export type Where = 'due' | 'queued' | 'work' | 'done';

const READINGS_MAX = 500;
const MOVES_IN_TRANSACTION = 30;

export const ids = (length: number, task = 'a'): readonly string[] =>
  Array.from({ length }, (_, n) => `${task}=${1000 + n}`);

function recordsOf(waiting: RunRecord, where: Where): readonly Operation[] {
  const { executionId, createdMs: atMs } = waiting;
  if (where === 'done') return [put(doneKey(executionId), exampleRun(executionId, 'SUCCEEDED', 1, atMs))];
  const placed = {
    due: waiting,
    queued: { ...waiting, task: { ...waiting.task, priority: 1 } },
    work: claimed(waiting, { worker: `n${atMs}`, session: 's', leaseId: '', claimedMs: atMs }),
  };
  return putInPlace(placed[where], 1, 0);
}

/** An API actor whose store can be changed by the test after each read. */
export class BusyApi extends SingleNode {
  /** The input size of the runs that `move` writes from now on. */
  inputLength = 0;
  readonly #keysById = new Map<string, readonly string[]>();
  /**
   * The next request id. It starts at a million so that it cannot collide with the ids of the test's other requests.
   */
  #questions = 1_000_000;

  constructor(private readonly readings = new DelayedReads(['range', 'get'])) {
    super(readings.of(raftCoordinator), { name: 'scheduler', definition: api, params: DEFAULT_SCHEDULER_OPTIONS });
    // The API actor has filled its caches by now, so every further read belongs to the request under test.
    readings.isKeptBack = () => true;
  }

  /** Moves runs to another state. Finished runs are not moved. */
  move(runIds: readonly string[], where: Where, atMs = 100): void {
    const moves = runIds.map((runId) => this.#moveOf(runId, where, atMs));
    while (moves.length > 0) this.write(moves.splice(0, MOVES_IN_TRANSACTION).flat());
  }

  #moveOf(runId: string, where: Where, atMs: number): readonly Operation[] {
    const before = this.#keysById.get(runId) ?? [];
    if (before.includes(doneKey(runId))) return [];
    const light = exampleRun(runId, 'PENDING', atMs);
    const executor = { kind: 'function', name: 'noop', input: 'x'.repeat(this.inputLength) } as const;
    const records = recordsOf({ ...light, task: { ...light.task, executor } }, where);
    const keys = records.flatMap((record) => (record.kind === 'put' ? record.key : []));
    this.#keysById.set(runId, keys);
    const left = before.filter((key) => !keys.includes(key));
    return [...left.map((key) => ({ kind: 'delete', key }) as const), ...records];
  }

  /** Sends a request and calls `change` after each store read, with the index of that read. */
  askAmid(request: SchedulerRequest, change: (reading: number) => void): Message | undefined {
    const question = ++this.#questions;
    this.node.tell('n1/scheduler', request as Message, { correlation: question });
    for (let reading = 0, turns = 0; turns < READINGS_MAX; turns++) {
      const answer = this.node.sent.find(({ correlation }) => Math.abs(correlation) === question);
      if (answer !== undefined) return answer.message;
      if (this.readings.hasKeptBack) change(reading++);
      this.readings.release();
      this.read('gives the coordinator a turn');
    }
    return undefined;
  }

  listAmid(query: ListQuery, change: (reading: number) => void): Listed {
    const listed = this.askAmid({ type: 'list', ...query }, change);
    if (listed?.type !== 'listed') throw new Error(`expected a list, got ${JSON.stringify(listed)}`);
    return listed as unknown as Listed;
  }
}
