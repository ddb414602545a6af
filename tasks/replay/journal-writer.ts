import { DURABLE_LIMITS } from '../../scheduler/durable/index.js';
import { jsonLength } from '../../scheduler/model/index.js';
import type { Append, Attachment, PreparedChild } from './port.js';
import { thrownText } from '../../service/process/user-code.js';
import { recordError } from '../../service/journal/recorded-values.js';
import type { Ended, JournalRecord } from '../../service/journal/records.js';

/** The change that is made in the same transaction as a record. */
export type Change =
  | { readonly consume: string }
  | { readonly child: PreparedChild }
  | { readonly cancel: Append['cancel'][number] };

/**
 * The most characters that the children of one append may have, unless there is only one. The writer learns that the
 * store lacks room only from an append's reply, so a single append must not add much.
 */
const CHILDREN_LENGTH = 64_000;

/**
 * A result is never left out if its record has at most this length. The failure that would replace it is about as
 * large.
 */
const SMALL_RECORD_LENGTH = 500;
const RESULT_OMITTED = {
  name: 'RangeError',
  message:
    'the step has succeeded, but its result was not stored because the run can never fit in the store; ' +
    'return references to large data, or raise the heap limit or maxStateBytes',
};

/** The real outcomes of the steps whose results were omitted, by the records that replaced them. */
const omitted = new WeakMap<Ended, Ended>();

/**
 * Returns the real outcome behind a record whose result was left out. It works once, and only in the execution that
 * wrote the record.
 */
export function takeOmittedResult(record: Ended): Ended | undefined {
  const outcome = omitted.get(record);
  omitted.delete(record);
  return outcome;
}

/** Replaces a step's large result with a failure, for a run that can never fit in the store. */
function withoutLargeResult(record: JournalRecord): JournalRecord {
  if (record.type !== 'ended' || record.kind !== 'step' || record.error !== undefined) return record;
  if (jsonLength(record) <= SMALL_RECORD_LENGTH) return record;
  const { value: _value, types: _types, ...rest } = record;
  const failure: Ended = { ...rest, error: RESULT_OMITTED, mayHaveHappened: true, isResultOmitted: true };
  omitted.set(failure, record);
  return failure;
}

interface Entry {
  readonly record: JournalRecord;
  readonly change: Change | undefined;
}

function createsChild({ change }: Entry): boolean {
  return change !== undefined && 'child' in change;
}

/**
 * Shortens an append of `count` entries that would take only the first of several consecutive children. Children that
 * are created together also share the transactions that assign and end them.
 */
function withoutSplitChildren(queued: readonly Entry[], count: number): number {
  if (count === queued.length || !createsChild(queued[count]!)) return count;
  return queued.slice(0, count).findLastIndex((entry) => !createsChild(entry)) + 1 || count;
}

/** Whether the scheduler has refused an append without any effect, and would refuse it again. */
function isInvalid(error: unknown): boolean {
  return error instanceof Error && 'code' in error && error.code === 'invalid';
}

/**
 * Appends records to a run's journal, in order. Records that are added while an append is in flight share the next one.
 *
 * While the store lacks room (`port.shortage`), the writer holds back new children, and may leave out large results.
 */
export class JournalWriter {
  #queued: Entry[] = [];
  /** The children that wait for room in the store, in the order of their calls. */
  readonly #withheld: Entry[] = [];
  /** The number of children that are queued or withheld. */
  unwrittenChildren = 0;
  /** The records that have been written, until the execution takes them. */
  #durable: JournalRecord[] = [];
  /** The ids of inbox messages that no call needs. An append removes them if it has room for more changes. */
  readonly #obsolete: string[] = [];
  #isAppending = false;
  /** Set once an append with several children was refused. Sending them one by one shows which are invalid. */
  #isolatesChildren = false;

  constructor(
    private readonly attachment: Attachment,
    private readonly appended: () => void,
    private readonly failed: (error: unknown) => void,
  ) {}

  /** True if every record has been written and taken, except for withheld children. */
  get isIdle(): boolean {
    return !this.#isAppending && this.#queued.length === 0 && this.#durable.length === 0;
  }

  get withholdsChildren(): boolean {
    return this.#withheld.length > 0;
  }

  add(record: JournalRecord, change?: Change): void {
    if (change !== undefined && 'child' in change) this.unwrittenChildren++;
    this.#queued.push({ record, change });
  }

  discardMessage(id: string): void {
    this.#obsolete.push(id);
  }

  /** Returns the records that have become durable since the last call. */
  takeDurable(): readonly JournalRecord[] {
    return this.#durable.splice(0);
  }

  /** Starts the next append, unless one is in flight. */
  flush(hasOpenChild: boolean): void {
    if (this.#isAppending) return;
    if (this.unwrittenChildren > 0) this.#withholdChildren(hasOpenChild);
    if (this.#queued.length === 0) return;
    const [append, entries] = this.#nextAppend();
    this.unwrittenChildren -= append.children.length;
    this.#isAppending = true;
    this.attachment.port.append(append).then(
      () => {
        this.#isAppending = false;
        this.#durable = this.#durable.concat(append.records);
        for (const record of append.records)
          if ('error' in record && 'startedMs' in record) this.attachment.port.stepFailed?.(record);
        this.appended();
      },
      (error: unknown) =>
        isInvalid(error) && append.children.length > 0 ? this.#refused(entries, error) : this.failed(error),
    );
  }

  /**
   * Queues a refused append again. If it had several children, they are now sent one by one, to find the invalid one.
   * If it had one, that child's call fails with `TaskRejected`, so that the function can handle the error or
   * compensate.
   */
  #refused(entries: readonly Entry[], error: unknown): void {
    const children = entries.filter(createsChild);
    this.#isolatesChildren ||= children.length > 1;
    if (children.length > 1) this.unwrittenChildren += children.length;
    const again = entries.map((entry): Entry => {
      if (children.length > 1 || entry !== children[0] || entry.record.type !== 'started') return entry;
      const { step, kind, atMs } = entry.record;
      const failure = { ...recordError(thrownText(error)), name: 'TaskRejected' };
      return { record: { type: 'ended', step, kind, atMs, error: failure }, change: undefined };
    });
    this.#queued = again.concat(this.#queued);
    this.#isAppending = false;
    this.appended();
  }

  /**
   * Sorts the unwritten children into `#queued` and `#withheld`. During a shortage, a child is written only if it is
   * small enough, or if the run has no other open child, so that the run still makes progress. No child is written if
   * the run must give up its slot (`mustYield`), and no child overtakes a withheld one.
   */
  #withholdChildren(hasOpenChild: boolean): void {
    const { shortage } = this.attachment.port;
    const entries = this.#withheld.splice(0).concat(this.#queued.splice(0));
    let isOnlyChild = !hasOpenChild && !this.#durable.some((record) => 'taskId' in record);
    for (const entry of entries) {
      const { record, change } = entry;
      // A run that has stopped never creates the children that it has withheld.
      if (record.type === 'stopped') this.unwrittenChildren -= this.#withheld.splice(0).length;
      if (shortage === undefined || change === undefined || !('child' in change)) {
        this.#queued.push(entry);
        continue;
      }
      const fits = !shortage.mustYield && (isOnlyChild || change.child.length <= shortage.childLength);
      if (fits && !this.withholdsChildren) this.#queued.push(entry);
      else this.#withheld.push(entry);
      isOnlyChild = false;
    }
  }

  /** Takes as many queued records as fit in one append. */
  #nextAppend(): readonly [Append, readonly Entry[]] {
    const { appendLength, appendChanges } = DURABLE_LIMITS;
    // `length` counts a JSON array: each record adds a comma or the closing bracket, and 1 is the opening bracket.
    const left = { length: appendLength - 1, changes: appendChanges as number, childrenLength: CHILDREN_LENGTH };
    let count = 0;
    for (const { record, change } of this.#queued) {
      // A single record always fits, so the usual append of one record is not measured.
      if (this.#queued.length > 1) left.length -= jsonLength(record) + 1;
      // A child that continues another also writes a link from that one.
      if (change !== undefined) left.changes -= 'child' in change && 'retryOf' in change.child ? 2 : 1;
      if (change !== undefined && 'child' in change) left.childrenLength -= change.child.length + 1;
      if (count > 0 && Math.min(left.length, left.changes, left.childrenLength) < 0) break;
      count++;
      if (this.#isolatesChildren && change !== undefined && 'child' in change) break;
    }
    const entries = this.#queued.splice(0, withoutSplitChildren(this.#queued, count));
    const consume = this.#obsolete.splice(0, Math.max(0, left.changes));
    const children: PreparedChild[] = [];
    const cancel: Append['cancel'][number][] = [];
    for (const { change } of entries) {
      if (change === undefined) continue;
      if ('consume' in change) consume.push(change.consume);
      else if ('child' in change) children.push(change.child);
      else cancel.push(change.cancel);
    }
    const omitsResults = this.attachment.port.shortage?.omitsResults === true;
    const records = entries.map(({ record }) => (omitsResults ? withoutLargeResult(record) : record));
    return [{ records, consume, children, cancel }, entries];
  }
}
