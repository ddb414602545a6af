// Decides which work (a request, a job or background work) each statement belongs to.
//
// The rule: a statement belongs to the request that started its code. Without a request, it continues the work of the
// statement that its code awaited last. So a poller's `SELECT; UPDATE; SELECT` is one piece of background work. A statement
// that takes something from a queue, such as `BRPOP`, starts a job, which lasts until the loop asks the queue again.
//
// The evidence is each statement's `Origin` (`records.ts`). A *delivery* happens when a queue in memory, such as p-queue,
// settles a caller's promise with a task's result. The task then belongs to that caller, and not to the request that
// started the queue.
//
// So there are two kinds of queue. A variable named `queue` is the name of a job queue in a database. `queued`, `delivered`
// and `wokenBy` are about queues in memory.
import { isBefore, type Moment, type Work } from './access.js';
import type { Call } from './call.js';
import { recordKey, UNTRACKED_REPLY, type Origin } from './records.js';

/** A statement, while its owner is being decided. */
export interface Owned {
  readonly call: Call;
  readonly shape: string;
  /** The queue from which it tried to take a job. */
  readonly queue: string | undefined;
  /** The last statement that its code had awaited. */
  readonly awaited: Owned | undefined;
  /** Whether a queue passed its result to the request. */
  readonly isDelivered: boolean;
  work: Work;
}

/** Appends to a name how often it has occurred. */
export class Numbering {
  private readonly counts = new Map<string, number>();

  next(name: string): string {
    this.counts.set(name, (this.counts.get(name) ?? 0) + 1);
    return `${name} #${this.counts.get(name)}`;
  }
}

/** Assigns the owners. Maps with string keys use `recordKey` (a node and an id), unless stated otherwise. */
export class Works {
  private readonly numbering = new Numbering();
  /** The statement that each reply answered. */
  private readonly replies = new Map<string, Owned>();
  /** The replies to a driver's routine requests, with the origin that they stand for. */
  private readonly routine = new Map<string, Origin>();
  /** The last statement of each work so far. */
  private readonly latest = new Map<Work, Owned>();
  /** By job: its *worker*, which is the loop that took it from the queue. */
  private readonly workers = new Map<Work, Work>();
  /** Each shape that a request has sent after its response, as the request's id followed by the shape. */
  private readonly afterResponse = new Set<string>();
  /** By session: the work whose transaction is open. */
  private readonly transactions = new Map<string, Work | undefined>();

  constructor(
    private readonly requests: ReadonlyMap<string, Work>,
    /** The origin of each promise that a driver settled. */
    private readonly settled: ReadonlyMap<string, Origin>,
    /** For each delivery of a queue in memory, the request whose task ran next. */
    private readonly queued: ReadonlyMap<string, number>,
  ) {}

  /** Records a driver's own request, such as a login. It gets no owner, but code that awaited it is traced past it. */
  addRoutine({ connection: { node }, origin, replyIds }: Call): void {
    for (const id of replyIds) this.routine.set(recordKey(node, id), this.resolved(node, origin));
  }

  /** Call this in the order of sending. A later call can move a statement into the job that it took. */
  add(call: Call, shape: string, queue: string | undefined): Owned {
    const { node, session } = call.connection;
    call.origin = this.resolved(node, call.origin);
    const awaited = this.awaitedBy(node, call.origin);
    const isDelivered = this.receiverOf(node, call.origin) !== undefined;
    const owned = { call, shape, queue, awaited, isDelivered, work: this.assignOwner(call, shape, queue) };
    for (const id of call.replyIds) this.replies.set(recordKey(node, id), owned);
    this.latest.set(owned.work, owned);
    this.transactions.set(session, call.exchange.isInTransaction ? owned.work : undefined);
    return owned;
  }

  /** The work of code that has not sent its statement yet. */
  waiting(node: string, origin: Origin, since: Moment): Work {
    const resolved = this.resolved(node, origin);
    const known = this.requests.get(recordKey(node, resolved.request)) ?? this.previous(node, resolved)?.work;
    return known ?? this.start('background', 'background work', node, 'pool', since);
  }

  /** The last statement that the code with this origin has awaited. */
  awaitedBy(node: string, origin: Origin): Owned | undefined {
    return this.replies.get(recordKey(node, this.resolved(node, origin).after));
  }

  /** The request to which a queue passed the result of this code. With nested queues, the innermost one decides. */
  private receiverOf(node: string, { delivered = {} }: Origin): number | undefined {
    const ids = Object.values(delivered)
      .filter((delivery) => delivery !== 'others-only')
      .filter((id) => this.queued.has(recordKey(node, id)));
    return ids.length === 0 ? undefined : this.queued.get(recordKey(node, Math.max(...ids)));
  }

  /** Skips the driver's own replies, such as that to a login, so that `after` names the reply to a statement. */
  private resolved(node: string, origin: Origin): Origin {
    for (;;) {
      const key = recordKey(node, origin.after);
      const earlier = this.replies.has(key) ? undefined : (this.routine.get(key) ?? this.settled.get(key));
      if (earlier === undefined) return origin;
      const { after: _skipped, ...rest } = origin;
      origin = { ...earlier, ...rest };
    }
  }

  /**
   * The statement whose work this code continues. Usually that is the one that it awaited. The exception is a worker
   * that takes a job and passes it to an idle handler through a queue in memory. The handler then continues the
   * statement that took the job (`waker`), and not its own older one.
   */
  private previous(node: string, { after = UNTRACKED_REPLY, wokenBy }: Origin): Owned | undefined {
    const awaited = this.replies.get(recordKey(node, after));
    const waker = this.replies.get(recordKey(node, wokenBy));
    // The handler is idle unless it is in the middle of a job.
    const isIdle = awaited?.work.kind !== 'job' || awaited.queue !== undefined;
    const wasWokenLater = wokenBy !== undefined && wokenBy > after;
    return isIdle && wasWokenLater && waker?.queue !== undefined ? waker : awaited;
  }

  /** In order of precedence: the request, the session's open transaction, a job, or background work. */
  private assignOwner({ connection, origin, sent }: Call, shape: string, queue: string | undefined): Work {
    const { node, session } = connection;
    const previous = this.previous(node, origin);
    const inherited = previous?.work.kind === 'request' ? previous.work : undefined;
    const requestId = this.receiverOf(node, origin) ?? origin.request;
    const request = this.requests.get(recordKey(node, requestId)) ?? inherited;
    const transactionOwner = this.transactions.get(session);
    const newBackground = (): Work => this.start('background', 'background work', node, shape, sent);
    if (request !== undefined) {
      // A statement is plainly the request's until the response, and until the end of the request's transaction.
      if (transactionOwner === request || isBefore(sent, request.ended)) return request;
      // A request can start a worker or a periodic task that outlives it. After the response, a statement that asks a
      // queue or repeats a shape reveals such a loop, which becomes background work.
      const isLoop = queue !== undefined || this.afterResponse.has(`${request.id} ${shape}`);
      this.afterResponse.add(`${request.id} ${shape}`);
      // If the code continues a job or background work, it has already left the request, and the rules below apply.
      if (inherited !== undefined || previous === undefined) return isLoop ? newBackground() : request;
    }
    if (transactionOwner !== undefined) return transactionOwner;
    return (previous && this.continueAfter(previous, node, queue)) ?? newBackground();
  }

  /** The job or background work in which code goes on after `previous`. Undefined if it starts new background work. */
  private continueAfter(previous: Owned, node: string, queue: string | undefined): Work | undefined {
    const worker = this.workers.get(previous.work);
    // A job has ended when its loop asks the queue again.
    if (queue !== undefined && worker !== undefined) return worker;
    if (queue === undefined && hasTakenJob(previous)) {
      const job = this.start('job', `job from ${previous.queue}`, node, previous.shape, previous.call.sent);
      this.workers.set(job, worker ?? previous.work);
      // The statement that took the job moves into it. If it took several, it has already moved into the first one.
      if (worker === undefined) previous.work = job;
      return job;
    }
    // Background work that forks, as with `Promise.all`, goes on in its first branch. A job keeps all its branches.
    const isFirstBranch = this.latest.get(previous.work) === previous;
    return worker !== undefined || isFirstBranch ? previous.work : undefined;
  }

  private start(kind: Work['kind'], label: string, node: string, shape: string, started: Moment): Work {
    return { id: this.numbering.next(`${node} ${kind} ${shape}`), kind, label, node, started };
  }
}

/** Whether a statement asked a job queue, got something, and left no transaction open. */
function hasTakenJob({ queue, call: { exchange } }: Owned): boolean {
  const gotData = exchange.reply?.isEmpty === false && !exchange.reply.errorCode;
  return queue !== undefined && gotData && !exchange.isInTransaction;
}
