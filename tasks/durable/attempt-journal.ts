import { assert } from '../../runtime/assert.js';
import { FIRST_PAGE } from '../../protocols/recipes/client/page-size.js';
import type { Plain } from '../../runtime/schema/data.js';
import { plainEqual } from '../../runtime/schema/plain-value.js';
import type { InboxMessage, JournalCursor, JournalReply, Shortage } from '../../scheduler/durable/index.js';
import type { TaskDefinition, WorkInput } from '../../scheduler/model/index.js';
import type { Append, PreparedChild, LastRead } from '../replay/port.js';
import { hasTimestamp, inAppends, type JournalRecord } from '../../service/journal/records.js';
import type { JournalLink, JournalRequest } from '../../service/executors/function/journal-link.js';

export interface Child extends PreparedChild {
  readonly step: string;
  readonly task: TaskDefinition;
  readonly retryOf?: string;
  readonly isInSaga?: boolean;
}

/** The worker has refused a call, or the attempt has ended before the reply. */
export class CallRefused extends Error {
  constructor(
    message: string,
    readonly code: 'lost' | 'invalid',
  ) {
    super(message);
  }
}

/**
 * The last records of a journal. A worker keeps them with a suspended execution. If a later attempt still finds them in
 * the store, it needs only the records after them. If they differ, the store has been restored from a backup, and the
 * attempt reads the whole journal.
 *
 * They start at the last record that has a timestamp. After a restore, a record without one could be written again
 * identically, and the comparison would miss the restore.
 *
 * For example, the last append wrote records 10 to 12, and only 11 has a timestamp. Then `readFrom` is 10, `at` is 11,
 * and `records` holds 11 and 12.
 */
export interface JournalEnd {
  /** The index at which to read `records` again. It can precede `at`, because a read must start where an append did. */
  readonly readFrom: number;
  /** The index of `records[0]` in the journal. It is 0 if no record has a timestamp. */
  readonly at: number;
  readonly records: readonly Plain[];
}

type Pages = (readonly Plain[])[];
type ReplyOf<Kind> = Extract<JournalReply, { readonly kind: Kind }>;

/**
 * One attempt's access to the journal and the inbox of its run. The promises reject with `CallRefused`.
 *
 * The attempt calls `load`, then `subscribe` for new messages, then `append` as the function proceeds, and finally
 * `close`. Reads and appends send `canYield`, which tells the scheduler that this worker obeys a `shortage`.
 */
export class AttemptJournal {
  /** The records for the execution to replay. `append` does not add to them. */
  records: readonly JournalRecord[] = [];
  /** Whether this attempt has read or appended a compensation, or the end of a child that may have had some. */
  hasCompensated = false;
  /** The highest sequence of the messages that have been read. */
  seen = 0;
  /** When the last complete read of the inbox started. */
  inboxReadMs = -Infinity;
  /** Set if the last read or append found the store short of room. It says how the run must limit its writes. */
  shortage: Shortage | undefined;
  /** The fencing token of the latest append. An append or a new attempt precedes every call of a step. */
  stepToken: number | undefined;
  #listener: ((message: InboxMessage) => void) | undefined;
  #end = { readFrom: 0, at: 0, records: [] as Plain[] };
  /** The messages that were read before `subscribe` was called. */
  readonly #loadedMessages: InboxMessage[] = [];
  /** The `reject` functions of the calls in flight, by call id. */
  readonly #calls = new Map<number, (error: CallRefused) => void>();
  /** The long poll that waits for new messages. */
  #inboxCallId: number | undefined;
  #isClosed = false;

  constructor(
    private readonly link: JournalLink,
    private readonly work: WorkInput,
    readonly nowMs: () => number,
  ) {}

  get end(): JournalEnd {
    return this.#end;
  }

  /**
   * Reads the journal and all pending messages. Returns true if the journal still contains `known`. Then `records` has
   * only the later records.
   */
  async load(known?: JournalEnd): Promise<boolean> {
    const [isContinued] = await Promise.all([this.#loadRecords(known), this.#loadMessages()]);
    return isContinued;
  }

  /**
   * For a retry that only resumes the compensations of an earlier run: copies that run's journal, and ends the copy
   * with an `undo-resumed` record. An earlier attempt may have copied a part, so only the rest is appended.
   */
  async copyRetriedJournal(): Promise<void> {
    const runId = this.work.executionId;
    if (this.records.some((record) => record.type === 'undo-resumed' && record.runId === runId)) return;
    const retried = (await this.#read(0, { ofRetriedRun: true })).flat() as JournalRecord[];
    const all = [...retried, { type: 'undo-resumed', runId } as const];
    await this.extend(all.slice(this.#recordCount));
  }

  /** Appends records before the function starts. */
  async extend(added: readonly JournalRecord[]): Promise<void> {
    for (const records of inAppends(added)) await this.append({ records, consume: [], children: [], cancel: [] });
    this.records = this.records.concat(added);
  }

  subscribe(listener: (message: InboxMessage) => void): void {
    this.#listener = listener;
    for (const message of this.#loadedMessages.splice(0)) listener(message);
    if (this.#isClosed) return;
    this.#inboxCallId = this.link.call(this.work, { kind: 'inbox', after: this.seen, wait: true }, (reply) => {
      // A refusal means that the attempt has lost the run, and the worker aborts it.
      if (reply.kind !== 'messages') return;
      this.#keep(reply.messages);
      this.subscribe(listener);
    });
  }

  /**
   * Reads the inbox now. A long poll does not return while the inbox is empty, so this cancels it, reads, and
   * subscribes again.
   */
  async readInbox(last?: LastRead): Promise<void> {
    this.#stopWaitingForMessages();
    // Only a member that sends `options` knows the field `isLast`. An older one would reject it.
    await this.#loadMessages(last && this.work.options !== undefined ? { isLast: true, ...last } : {});
    assert(this.#listener !== undefined, 'an execution subscribes before it reads the inbox');
    this.subscribe(this.#listener);
  }

  async append({ records, consume, children, cancel }: Append<Child>): Promise<void> {
    const reply = await this.#call<'appended'>({
      kind: 'append',
      canYield: true,
      at: this.#recordCount,
      records: records as readonly Plain[],
      ...(consume.length > 0 && { consume }),
      ...(children.length > 0 && {
        children: children.map(({ step, task, retryOf, isInSaga }) => ({
          step,
          task,
          ...(retryOf !== undefined && { retryOf }),
          ...(isInSaga && { isInSaga }),
        })),
      }),
      ...(cancel.length > 0 && { cancel }),
      // Only a member that sends `options` knows this field.
      ...(this.work.options !== undefined && records.some(startsCompensating) && { closesInbox: true }),
    });
    this.shortage = reply.shortage;
    // During an upgrade, only some replies have a token, and the tokens of an attempt must not go down.
    this.stepToken = reply.stepToken ?? this.stepToken;
    this.#advanceEnd(records as readonly Plain[]);
  }

  close(): void {
    this.#isClosed = true;
    // A suspended execution can outlive the attempt.
    this.records = [];
    this.#stopWaitingForMessages();
    for (const [callId, reject] of this.#calls) {
      this.link.forget(callId);
      reject(attemptEnded());
    }
    this.#calls.clear();
  }

  #stopWaitingForMessages(): void {
    if (this.#inboxCallId !== undefined) this.link.forget(this.#inboxCallId);
  }

  get #recordCount(): number {
    return this.#end.at + this.#end.records.length;
  }

  /** Moves `#end` past `records`, which are the next append, or the next page of whole appends. */
  #advanceEnd(records: readonly Plain[]): void {
    this.hasCompensated ||= (records as readonly JournalRecord[]).some(mayCompensate);
    const readFrom = this.#recordCount;
    const last = records.findLastIndex(hasTimestamp);
    if (last === -1) for (const record of records) this.#end.records.push(record);
    else this.#end = { readFrom, at: readFrom + last, records: records.slice(last) };
  }

  async #loadRecords(known: JournalEnd | undefined): Promise<boolean> {
    if (known !== undefined && (await this.#loadAfter(known))) return true;
    const pages = await this.#read(0);
    for (const page of pages) this.#advanceEnd(page);
    this.records = pages.flat() as JournalRecord[];
    return false;
  }

  /** Loads only the records after `known`. Returns false if the store no longer has `known`. */
  async #loadAfter(known: JournalEnd): Promise<boolean> {
    const pages = await this.#read(known.readFrom).catch((error: unknown): Pages => {
      // After a restore, this index can be in the middle of an append.
      if (error instanceof CallRefused && error.code === 'invalid') return [];
      throw error;
    });
    // Split the records into those that must equal `known.records`, and those that were added since.
    const stored = pages.flat().slice(known.at - known.readFrom);
    const added = stored.splice(known.records.length);
    if (pages.length === 0 || !plainEqual(stored, known.records)) return false;
    this.#end = { ...known, records: stored };
    this.#advanceEnd(added);
    this.records = added as JournalRecord[];
    return true;
  }

  async #read(from: number, options?: { readonly ofRetriedRun: true }): Promise<Pages> {
    const pages: Pages = [];
    let cursor: JournalCursor | undefined = from === 0 ? undefined : { from, size: FIRST_PAGE };
    do {
      const page: ReplyOf<'records'> = await this.#call<'records'>({
        kind: 'read',
        canYield: true,
        ...options,
        ...(cursor && { cursor }),
      });
      pages.push(page.records);
      this.shortage = page.shortage;
      cursor = page.next;
    } while (cursor !== undefined);
    return pages;
  }

  async #loadMessages(options?: LastRead & { readonly isLast?: boolean }): Promise<void> {
    const startedMs = this.nowMs();
    for (let hasMore = true; hasMore;) {
      const page = await this.#call<'messages'>({ kind: 'inbox', after: this.seen, wait: false, ...options });
      this.#keep(page.messages);
      hasMore = page.hasMore;
    }
    this.inboxReadMs = startedMs;
  }

  #keep(messages: readonly InboxMessage[]): void {
    for (const message of messages) {
      this.seen = Math.max(this.seen, message.sequence);
      if (this.#listener === undefined) this.#loadedMessages.push(message);
      else this.#listener(message);
    }
  }

  #call<Kind extends JournalReply['kind']>(request: JournalRequest): Promise<ReplyOf<Kind>> {
    if (this.#isClosed) return Promise.reject(attemptEnded());
    return new Promise((resolve, reject) => {
      const callId = this.link.call(this.work, request, (reply) => {
        this.#calls.delete(callId);
        if (reply.kind === 'refused') reject(new CallRefused(reply.message, reply.code));
        else resolve(reply as ReplyOf<Kind>);
      });
      this.#calls.set(callId, reject);
    });
  }
}

function attemptEnded(): CallRefused {
  return new CallRefused('the attempt has ended', 'lost');
}

function startsCompensating(record: JournalRecord): boolean {
  if (record.type === 'inbox-closed') return true;
  return record.type === 'stopped' && record.cause !== 'finished' && !(record.keepsEffects ?? record.mayBeFinal);
}

function mayCompensate(record: JournalRecord): boolean {
  if (record.type !== 'ended') return false;
  return record.kind === 'undo' || (record.kind === 'call' && (record.error ?? record.hasCompensated) !== undefined);
}
