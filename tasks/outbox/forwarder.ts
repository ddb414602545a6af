import type { TaskDefinition } from '../../scheduler/model/index.js';
import {
  FORGET_MAX,
  schedulerRequests,
  type SchedulerAnswer,
  type SchedulerRequest,
} from '../../scheduler/requests/index.js';
import type { AskScheduler } from '../../service/client/replies.js';
import { decodeLine } from '../../service/control/wire.js';
import type { Log } from '../../service/log/log.js';
import type { ClaimedRow, OutboxTable } from './table.js';

type Epoch = { readonly outbox: string; readonly epoch: number };
/**
 * The outcome of submitting one row. `outdated` means that the relay's epoch is too old. `rejected` means that the row
 * is at fault, and `failed` that the cluster or the connection is.
 */
type Outcome =
  | { readonly id: string; readonly kind: 'accepted' | 'outdated' }
  | { readonly id: string; readonly kind: 'rejected'; readonly error: string }
  | { readonly id: string; readonly kind: 'failed'; readonly error: string };

/**
 * Moves rows from the outbox table to the cluster, each exactly once, although the process may stop at any point.
 *
 * `forward` submits a row and then deletes it. The cluster stores a marker with the row's run, so a second submission
 * of the row creates nothing. `sweep` removes the markers of deleted rows, and each removal changes the outbox's epoch.
 * The cluster refuses a submission with an older epoch, because its marker may be gone. See docs/decisions/0049.
 */
export class Forwarder {
  /**
   * True if the cluster may hold markers of deleted rows. It starts as true, because an earlier relay may have left
   * some.
   */
  needsSweep = true;
  #epoch: Epoch | undefined;

  constructor(
    private readonly table: OutboxTable,
    private readonly ask: AskScheduler,
    private readonly log: Log,
  ) {}

  /** Submits one batch of rows. Resolves with true if more rows may be due. */
  async forward(): Promise<boolean> {
    // Read the epoch before the rows. Otherwise another relay could submit, delete and sweep a row in between, and this
    // relay would submit that row again with the new epoch.
    const epoch = (this.#epoch ??= await this.#readEpoch());
    const { rows, hasMore } = await this.table.claim(epoch.outbox);
    if (rows.length === 0) return false;
    this.needsSweep = true;
    const outcomes = await Promise.all(rows.map((row) => this.#submit(row, epoch)));
    const idsOf = (kind: Outcome['kind']): string[] => outcomes.filter((one) => one.kind === kind).map(({ id }) => id);
    const outdated = idsOf('outdated');
    if (outdated.length > 0) this.#epoch = undefined;
    await this.table.delete(idsOf('accepted'));
    await this.table.unclaim(outdated);
    await this.table.postpone(outcomes.filter((one) => one.kind === 'rejected'));
    // Failed rows stay claimed, so that a row that always fails does not hold up the others.
    const failed = outcomes.find((one) => one.kind === 'failed');
    if (failed !== undefined) throw new Error(failed.error);
    return hasMore || outdated.length > 0;
  }

  /** Removes the markers of all rows that have been deleted, by any relay. */
  async sweep(): Promise<void> {
    this.#epoch = undefined;
    const outbox = await this.table.id();
    let after: string | undefined;
    do {
      const page = await this.#request({ type: 'outbox-rows', outbox, ...(after && { after }) }, 'outbox-rows');
      const deleted = await this.table.deletedAmong(page.rows);
      const chunks = Array.from({ length: Math.ceil(deleted.length / FORGET_MAX) }, (_, index) =>
        deleted.slice(index * FORGET_MAX, (index + 1) * FORGET_MAX),
      );
      await Promise.all(chunks.map((rows) => this.#request({ type: 'forget-rows', outbox, rows }, 'rows-forgotten')));
      after = page.next;
    } while (after !== undefined);
    this.needsSweep = false;
  }

  async #readEpoch(): Promise<Epoch> {
    const outbox = await this.table.id();
    const { epoch } = await this.#request({ type: 'outbox-rows', outbox }, 'outbox-rows');
    return { outbox, epoch };
  }

  async #submit(row: ClaimedRow, epoch: Epoch): Promise<Outcome> {
    const { id } = row;
    const request = requestOf(row, epoch);
    if (typeof request === 'string') return this.#rejected(row, `the row is damaged: ${request}`);
    const reply = await this.ask(request);
    if (!reply.ok) {
      const isAboutRow = 'refusal' in reply && reply.refusal !== 'unauthorized';
      return isAboutRow ? this.#rejected(row, reply.error) : { id, kind: 'failed', error: reply.error };
    }
    if (reply.result.type === 'accepted') return { id, kind: 'accepted' };
    if (reply.result.type === 'epoch-outdated') return { id, kind: 'outdated' };
    return this.#rejected(row, reasonOf(reply.result));
  }

  #rejected({ id, run_id: runId, rejections }: ClaimedRow, error: string): Outcome {
    const remedy = 'the row stays in orrery_outbox and is retried; remove the cause, or delete the row';
    if (rejections === 0) this.log('warn', 'outbox-row-rejected', { row: id, runId, reason: error, remedy });
    return { id, kind: 'rejected', error };
  }

  async #request<Type extends SchedulerAnswer['type']>(
    request: SchedulerRequest,
    type: Type,
  ): Promise<Extract<SchedulerAnswer, { type: Type }>> {
    const reply = await this.ask(request);
    if (reply.ok && reply.result.type === type) return reply.result as Extract<SchedulerAnswer, { type: Type }>;
    throw new Error(reply.ok ? reasonOf(reply.result) : reply.error);
  }
}

function reasonOf(answer: SchedulerAnswer): string {
  return 'reason' in answer ? answer.reason : `unexpected response from the scheduler: ${answer.type}`;
}

/** Returns the row's request, or the reason why the row cannot be read. */
function requestOf(row: ClaimedRow, epoch: Epoch): SchedulerRequest | string {
  let task: TaskDefinition;
  try {
    task = decodeLine(row.task) as TaskDefinition;
  } catch {
    return 'task: is not an encoded task definition';
  }
  const request = { type: 'submit-row', submissionId: row.id, task, ...epoch } as const;
  return schedulerRequests.check(request) ?? { ...request, task: withRemainingDelay(task, row.age_ms) };
}

/** A delay counts from the application's call, so the time that the row has waited is subtracted. */
function withRemainingDelay(task: TaskDefinition, ageMs: number): TaskDefinition {
  if (task.schedule.kind !== 'delay') return task;
  const delayMs = Math.ceil(task.schedule.delayMs - Math.max(ageMs, 0));
  return { ...task, schedule: delayMs > 0 ? { kind: 'delay', delayMs } : { kind: 'now' } };
}
