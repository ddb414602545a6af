import type { Message } from '../../runtime/schema/data.js';
import type { DeadLetterAnswer, LocalClient, RunningNode } from '../../runtime/node/index.js';
import { clearTimeout, performance, queueMicrotask, setTimeout, virtualTime } from '../../runtime/node/real-time.js';
import { ShortLivedMap } from '../../runtime/collections/short-lived-map.js';
import {
  BATCH_MAX,
  batchOf,
  createdAnswer,
  isBatchable,
  isOfSameBatch,
  SCHEDULER_ACTOR,
  schedulerAnswers,
  type SchedulerAnswer,
  type SchedulerRequest,
  type Submit,
  type SubmitMany,
  type SubmittedMany,
} from '../../scheduler/requests/index.js';
import { inNodeContext } from '../process/async-context.js';
import { isTracing } from '../tracing/spans.js';
import type { RetryPreview } from './retry-preview.js';
import { list, readInbox, readJournal, retry, show } from './archived-requests.js';
import { archiveOf } from './node-archive.js';
import { failure, REQUEST_TIMEOUT_MS, type RequestFailure, type SchedulerReply } from './replies.js';
import { isWrite, rowOf } from './request-table.js';
import type { retryOnce } from './retries.js';
import type { RetryRequest } from './step-retry.js';
import { askTraced } from './traced-request.js';

/** The delay before a retry when the cluster is unavailable and the request definitely had no effect. */
const RETRY_MS = 200;
const OUTAGE_POLL_MS = 500;

export type { RequestFailure, SchedulerReply };

let loadedRetry: typeof retryOnce | undefined;

/** Provides in advance the code that is otherwise loaded for the first retry. Virtual time cannot wait for an import. */
export function useRetries(loaded: typeof retryOnce): void {
  loadedRetry = loaded;
}

interface Submission {
  readonly request: Submit;
  reply(reply: SchedulerReply): void;
}

interface Waiting {
  readonly request: SchedulerRequest | SubmitMany;
  /** The submissions that a `submit-many` request stands for. */
  readonly batch?: readonly Submission[];
  sinceMs: number;
  /** The retry timer, while the request waits to be sent again. */
  pause: NodeJS.Timeout | undefined;
  reply(reply: SchedulerReply): void;
}

/** Sends requests to the API actor of a node in this process, for callers outside the actor system. */
export class SchedulerClient {
  readonly #waiting = new ShortLivedMap<number, Waiting>();
  readonly #client: LocalClient;
  /** The node's clock, which a caller may not be on. */
  readonly #time = virtualTime();
  /** A single timer checks all pending requests for timeouts. */
  #checkTimer: NodeJS.Timeout | undefined;
  #nextCheckMs = 0;
  #retries = 0;
  #inArchive = 0;
  /** Consecutive submissions of one task. They are sent as one request, in a microtask. */
  #batch: Submission[] = [];
  #isClosed = false;

  /** During an outage, `findOutage` returns its reason. Requests then fail with that reason. */
  constructor(
    private readonly node: Pick<RunningNode, 'connect'>,
    private readonly findOutage: () => string | undefined = () => undefined,
  ) {
    this.#client = node.connect((questionId, message) => this.#answered(questionId, message));
  }

  get isClosed(): boolean {
    return this.#isClosed;
  }

  get waitingCount(): number {
    return Math.max(this.#waiting.size, this.#inArchive) + this.#batch.length;
  }

  /** Sends a request, and retries while the cluster is unavailable. Always resolves within `REQUEST_TIMEOUT_MS`. */
  ask(request: SchedulerRequest): Promise<SchedulerReply> {
    if (request.type === 'submit' && isTracing()) return askTraced(request, (traced) => this.#replyTo(traced));
    if (isBatchable(request)) return new Promise((reply) => this.#addToBatch({ request, reply }));
    const archive = archiveOf(this.node);
    const ask = (plain: SchedulerRequest): Promise<SchedulerReply> => this.#replyTo(plain);
    if (request.type === 'list') return this.#counted(list(ask, archive, request));
    if (request.type === 'retry-run') return this.#counted(this.#retry(request));
    if (archive === undefined) return ask(request);
    if (request.type === 'show') return this.#counted(show(ask, archive, request));
    if (request.type === 'read-journal') return this.#counted(readJournal(ask, archive, request));
    if (request.type === 'read-inbox') return this.#counted(readInbox(ask, archive, request));
    return ask(request);
  }

  /** Says what a retry would do, and changes nothing. */
  async previewRetry(
    executionId: string,
    options: Pick<RetryRequest, 'repeat' | 'keepOthers' | 'fresh' | 'fromFailedStep'>,
  ): Promise<RetryPreview | RequestFailure> {
    const { previewRetry } = await import('./retries.js');
    const request = { type: 'retry-run', executionId, submissionId: 'preview', ...options } as const;
    return previewRetry(this.ask.bind(this), this.#sendRetry.bind(this), request);
  }

  async #retry(request: RetryRequest): Promise<SchedulerReply> {
    loadedRetry ??= (await import('./retries.js')).retryOnce;
    return loadedRetry(
      (read) => this.ask(read),
      (sent) => this.#sendRetry(sent),
      request,
    );
  }

  #sendRetry(request: RetryRequest): Promise<SchedulerReply> {
    return retry((plain) => this.#replyTo(plain), archiveOf(this.node), request);
  }

  /** Counts a request as waiting while it may be in the archive, and not only while the API actor has it. */
  #counted(reply: Promise<SchedulerReply>): Promise<SchedulerReply> {
    this.#inArchive++;
    return reply.finally(() => this.#inArchive--);
  }

  /** Fails all pending and future requests. */
  close(): void {
    this.#sendBatch();
    this.#isClosed = true;
    this.#client.close();
    for (const questionId of this.#waiting.keys()) this.#fail(questionId, 'the connection was closed');
  }

  #addToBatch(submission: Submission): void {
    const first = this.#batch[0];
    if (first === undefined) queueMicrotask(() => this.#sendBatch());
    else if (this.#batch.length === BATCH_MAX || !isOfSameBatch(first.request, submission.request)) this.#sendBatch();
    this.#batch.push(submission);
  }

  #sendBatch(): void {
    const batch = this.#batch;
    if (batch.length === 0) return;
    this.#batch = [];
    const request = batchOf(batch.map((one) => one.request));
    const reply = (shared: SchedulerReply): void => batch.forEach((one) => one.reply(shared));
    inNodeContext(this.#time, () => this.#ask({ request, batch, sinceMs: performance.now(), pause: undefined, reply }));
  }

  #replyTo(request: SchedulerRequest): Promise<SchedulerReply> {
    // Requests reach the node in the order of the calls.
    this.#sendBatch();
    // The node handles many callers' requests in one batch, so it must not inherit any caller's async context.
    return new Promise((reply) =>
      inNodeContext(this.#time, () => this.#ask({ request, sinceMs: performance.now(), pause: undefined, reply })),
    );
  }

  #ask(asked: Waiting): void {
    if (this.#isClosed) return asked.reply(failure('the connection is closed'));
    const outage = this.findOutage();
    if (outage !== undefined) return asked.reply(failure(outage));
    this.#keep(this.#client.ask(SCHEDULER_ACTOR, asked.request), asked);
  }

  #keep(questionId: number, waiting: Waiting): void {
    this.#waiting.set(questionId, waiting);
    if (this.#checkTimer === undefined) this.#checkIn(Math.min(OUTAGE_POLL_MS, leftMsOf(waiting)));
  }

  #checkIn(delayMs: number): void {
    this.#nextCheckMs = performance.now() + delayMs;
    this.#checkTimer = setTimeout(() => this.#check(), delayMs);
  }

  /** Fails pending requests on a timeout or an outage, and schedules the next check. */
  #check(): void {
    const outage = this.findOutage();
    const nowMs = performance.now();
    // A late timer means that the process was blocked. The node could not respond meanwhile, so extend the timeouts.
    const stalledMs = nowMs - this.#nextCheckMs > OUTAGE_POLL_MS ? nowMs - this.#nextCheckMs : 0;
    let pauseMs = OUTAGE_POLL_MS;
    for (const questionId of this.#waiting.keys()) {
      const waiting = this.#waiting.get(questionId)!;
      waiting.sinceMs = Math.min(nowMs, waiting.sinceMs + stalledMs);
      const leftMs = leftMsOf(waiting);
      if (waiting.pause === undefined && (outage !== undefined || leftMs <= 0)) {
        this.#fail(questionId, outage ?? `no response within ${REQUEST_TIMEOUT_MS} ms`);
      } else pauseMs = Math.min(pauseMs, Math.max(1, leftMs));
    }
    if (this.#waiting.size === 0) this.#checkTimer = undefined;
    else this.#checkIn(pauseMs);
  }

  #answered(questionId: number, message: Message): void {
    const { type } = message;
    if (type !== 'dead-letter' && type !== 'submitted-many' && !schedulerAnswers.types.has(type)) return;
    const waiting = this.#take(questionId);
    if (waiting === undefined) return;
    const { batch, sinceMs } = waiting;
    if (batch === undefined) return this.#settle(waiting, message);
    // One malformed submission makes the node refuse the whole batch. Sent separately, only that one fails.
    if (type !== 'submitted-many') return batch.forEach((one) => this.#ask({ ...one, sinceMs, pause: undefined }));
    const others = new Map((message as SubmittedMany).others.map(({ index, answer }) => [index, answer]));
    batch.forEach((one, index) => {
      const answer = others.get(index);
      if (answer === undefined) one.reply({ ok: true, result: createdAnswer(one.request) });
      else this.#settle({ ...one, sinceMs, pause: undefined }, answer);
    });
  }

  #settle(waiting: Waiting, message: Message): void {
    if (message.type === 'dead-letter') {
      const { reason, detail } = message as DeadLetterAnswer;
      if (reason === 'no-such-actor') return waiting.reply(failure(NO_SCHEDULER));
      return waiting.reply(failure(`this node's scheduler did not accept the request: ${detail || reason}`));
    }
    const result = message as SchedulerAnswer;
    if (result.type !== 'scheduler-failed') return waiting.reply({ ok: true, result });
    const { error, mayHaveHappened } = result;
    const isOver = leftMsOf(waiting) < 2 * RETRY_MS;
    if (error === 'unavailable' && !mayHaveHappened && !isOver) return this.#retryLater(waiting);
    if (error === 'invalid' && !mayHaveHappened) return waiting.reply({ ...failure(REFUSED), refusal: 'invalid' });
    waiting.reply(
      failure(
        `the cluster did not complete the request in time (${error}); "orrery status" shows which members are unreachable`,
        mayHaveHappened,
      ),
    );
  }

  /** Retries while the cluster is starting or electing a leader. The request still counts as pending. */
  #retryLater(waiting: Waiting): void {
    // Negative, so that it differs from the id of every request in flight.
    const questionId = -++this.#retries;
    this.#keep(questionId, waiting);
    waiting.pause = setTimeout(() => {
      if (this.#take(questionId) !== undefined) this.#ask({ ...waiting, pause: undefined });
    }, RETRY_MS);
  }

  #fail(questionId: number, reason: string): void {
    const waiting = this.#take(questionId);
    if (waiting === undefined) return;
    const { type } = waiting.request;
    waiting.reply(failure(reason, type === 'submit-many' || type === 'copy-journal' || isWrite(rowOf(type).kind)));
  }

  #take(questionId: number): Waiting | undefined {
    const waiting = this.#waiting.get(questionId);
    this.#waiting.delete(questionId);
    if (waiting?.pause !== undefined) clearTimeout(waiting.pause);
    if (this.#waiting.size === 0) {
      clearTimeout(this.#checkTimer);
      this.#checkTimer = undefined;
    }
    return waiting;
  }
}

function leftMsOf({ sinceMs }: Waiting): number {
  return Math.max(0, REQUEST_TIMEOUT_MS - (performance.now() - sinceMs));
}

const NO_SCHEDULER =
  'no scheduler runs on this node (no-such-actor): it is a store-only node, or is stopping; use another member';
const REFUSED =
  "the cluster's store rejected the write: a record is too large for this coordinator, or the store is full";
