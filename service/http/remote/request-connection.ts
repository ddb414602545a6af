import { clearTimeout, setTimeout } from '../../../runtime/node/real-time.js';
import { whyNotKept, withInput, type RunRecord } from '../../../scheduler/model/index.js';
import { RELEASE } from '../../../runtime/node/transport/handshake.js';
import { parseStreamRequest, type ControlReply, type StreamRequest } from '../../control/control-protocol.js';
import type { ControlVerbs } from '../../control/control-verbs.js';
import { rowOf } from '../../client/request-table.js';
import { explainRun } from '../../control/held-back.js';
import { isForChanges, type Caller } from '../../client/roles.js';
import { resultsOf, type ResultListener } from '../../control/run-results.js';
import type { FailureLine, Refusal } from '../../control/wire.js';
import type { Log } from '../../log/log.js';
import { audit, namesIn } from '../access/audit.js';
import type { ConcurrencyLimit } from '../access/client-limits.js';
import { confineReply } from '../access/namespace-scope.js';
import { authorizeRequest, visibleReply } from '../access/verb-access.js';
import { LineConnection } from './line-connection.js';
import type { ConnectionPool } from './connection-pool.js';
import type { SubmissionAudit } from './submission-audit.js';

export interface RequestServices {
  readonly pool: ConnectionPool;
  readonly log: Log;
  readonly submissions: SubmissionAudit;
  /** Limits the requests that wait for an event: results, and changes of a service. */
  readonly held: ConcurrencyLimit;
  verbs(): ControlVerbs;
  findOutage(): string | undefined;
}

type RequestOf<Verb> = Extract<StreamRequest, { verb: Verb }>;

/** A response can hold one record of up to 1 MB, or a page of them. Fewer such requests may be in flight. */
const RECORD_WEIGHT = 16;
const PAGE_WEIGHT = 256;
/** A request also weighs 1 for each of these many characters. */
const LENGTH_PER_WEIGHT = 16 * 1024;
/** After its first response, a long poll collects further ones for this long. */
const POLL_LINGER_MS = 100;
/** While a client has this much to read, only the ids of its finished runs are kept. They are read again later. */
const MAX_UNREAD_BYTES = 4 * 1024 * 1024;

/** Serves control requests that arrive as JSON lines. Each is validated and authorized, and answered when it is done. */
export class RequestConnection extends LineConnection {
  readonly #awaited = new Set<ResultListener & { stop(): void }>();
  #unanswered = 0;
  /** How many of the unanswered requests wait for a service to change. */
  #awaitedServices = 0;
  #poll: 'none' | 'waiting' | 'ending' | 'over' = 'none';
  #pollTimer: NodeJS.Timeout | undefined;

  /**
   * @param waitMs Makes this a long poll, for a proxy that buffers responses. It ends after this long, or soon after its
   * first response. Requests that are still held then get no response.
   */
  constructor(
    private readonly services: RequestServices,
    caller: Caller,
    private readonly source: { readonly from: string; readonly path: string },
    encode: (message: object) => string,
    waitMs?: number,
  ) {
    super(services.pool, caller, encode);
    if (waitMs !== undefined) this.#endPollIn(waitMs, 'waiting');
    this.once('close', () => {
      clearTimeout(this.#pollTimer);
      for (const listener of this.#awaited) listener.stop();
    });
  }

  protected get owesResponses(): boolean {
    if (this.#poll === 'over') return this.#unanswered > this.#awaitedServices;
    return this.#unanswered > 0 || this.#awaited.size > 0;
  }

  protected override send(message: object): void {
    super.send(message);
    if (this.#poll === 'waiting') this.#endPollIn(POLL_LINGER_MS, 'ending');
  }

  #endPollIn(delayMs: number, phase: 'waiting' | 'ending'): void {
    this.#poll = phase;
    clearTimeout(this.#pollTimer);
    this.#pollTimer = setTimeout(() => {
      this.#poll = 'over';
      this.sendBlankLine();
    }, delayMs);
  }

  /** A member that has lost its majority learns of no result, so its clients must wait on another member. */
  override sweep(): void {
    super.sweep();
    const outage = this.#awaited.size > 0 ? this.services.findOutage() : undefined;
    if (outage !== undefined) for (const listener of this.#awaited) listener.failed(outage, false);
  }

  protected receive(line: string): void {
    const parsed = parseStreamRequest(line);
    if ('fault' in parsed) return this.#refuseInvalid(parsed.id, parsed.fault);
    const request = authorizeRequest(parsed, this.caller);
    if (typeof request === 'string') {
      this.#audit(parsed, 403);
      return this.#fail(parsed.id, request, 'forbidden');
    }
    if (request.verb === 'result') return this.#awaitResult(request);
    if (request.verb === 'instances' && request.unlike !== undefined) return this.#awaitInstances(request);
    const ownWeight = isSubmission(request) ? 1 : rowOf(request.verb).isPaged ? PAGE_WEIGHT : RECORD_WEIGHT;
    const weight = ownWeight + Math.floor(line.length / LENGTH_PER_WEIGHT);
    this.occupy(weight);
    this.#respond(request.id, this.#execute(request), () => this.release(weight));
  }

  #respond(id: StreamRequest['id'], reply: Promise<object>, done: () => void): void {
    this.#unanswered++;
    const respond = (fields: object): void => {
      this.#unanswered--;
      this.send({ id, ...fields });
      done();
    };
    reply.then(respond, (error: unknown) => {
      this.services.log('error', 'page-failed', { path: this.source.path, error: String(error) });
      respond({ ok: false, error: "internal error; see the node's log for the cause", mayHaveHappened: true });
    });
  }

  async #execute(request: Exclude<StreamRequest, { verb: 'result' }>): Promise<object> {
    const verbs = this.services.verbs();
    if (isSubmission(request)) return this.#submit(request);
    if (request.verb === 'hello') {
      const { node, coordinator, version } = verbs.status();
      const { role, namespace } = this.caller;
      return { ok: true, result: { type: 'hello', node, coordinator, version, release: RELEASE, role, namespace } };
    }
    if (request.verb === 'held-back') {
      const reply = await explainRun((query) => verbs.ask(query), request.executionId);
      return reply.ok ? { ok: true, result: { type: 'held-back', reason: reply.reason ?? null } } : reply;
    }
    const reply = await verbs.ask(request);
    this.#audit(request, reply.ok ? 200 : 503, reply);
    return visibleReply(confineReply(reply, this.caller), this.caller);
  }

  async #submit(request: RequestOf<'submit' | 'submit-row'>): Promise<ControlReply> {
    const { task } = request;
    const isSchedule = task.schedule.kind === 'cron';
    if (!isSchedule) this.services.submissions.count(this.caller, this.source.from, task.id);
    const verbs = this.services.verbs();
    const sent = verbs.ask(request);
    resultsOf(verbs.node).track(request, sent);
    const reply = await sent;
    if (isSchedule) this.#audit(request, reply.ok ? 200 : 503);
    return reply;
  }

  /** `weight` is set if the run has finished. It then counts as a request in flight, which bounds the responses. */
  #awaitResult(request: RequestOf<'result'>, weight = 0): void {
    const { id, executionId } = request;
    if (!this.#hold(id)) return;
    const results = resultsOf(this.services.verbs().node);
    const listener = {
      stop: (): void => {
        if (!this.#awaited.delete(listener)) return;
        this.services.held.release(this.caller.name);
        this.release(weight);
        results.unlisten(executionId, listener);
      },
      ended: (run: RunRecord | null): void => {
        listener.stop();
        if (weight === 0 && this.readableLength > MAX_UNREAD_BYTES)
          this.defer(() => this.#awaitResult(request, RECORD_WEIGHT));
        else this.send({ id, ...visibleReply({ ok: true, result: resultOf(run) }, this.caller) });
      },
      failed: (error: string): void => {
        listener.stop();
        this.#fail(id, error);
      },
    };
    this.#awaited.add(listener);
    this.occupy(weight);
    results.listen(executionId, listener);
  }

  #awaitInstances(request: RequestOf<'instances'>): void {
    if (!this.#hold(request.id)) return;
    this.#awaitedServices++;
    this.#respond(request.id, this.#execute(request), () => {
      this.#awaitedServices--;
      this.services.held.release(this.caller.name);
    });
  }

  #hold(id: StreamRequest['id']): boolean {
    const excess = this.services.held.take(this.caller.name);
    if (excess !== undefined) this.#fail(id, String(excess.body).trim());
    return excess === undefined;
  }

  #refuseInvalid(id: FailureLine['id'], error: string): void {
    // A response without an id ends the connection, because the client cannot tell which request it belongs to.
    if (id === null) return this.hangUp(error, 'invalid');
    this.#fail(id, error, 'invalid');
  }

  #fail(id: FailureLine['id'], error: string, refusal?: Refusal): void {
    const line: FailureLine = { id, ok: false, error, mayHaveHappened: false, ...(refusal && { refusal }) };
    this.send(line);
  }

  #audit({ id: _id, ...request }: StreamRequest, status: number, reply?: ControlReply): void {
    if (!isForChanges(rowOf(request.verb).role ?? 'admin')) return;
    audit(
      this.services.log,
      this.caller,
      { ...this.source, status },
      { verb: request.verb, ...namesIn(request, reply) },
    );
  }
}

function isSubmission(request: StreamRequest): request is RequestOf<'submit' | 'submit-row'> {
  return request.verb === 'submit' || request.verb === 'submit-row';
}

/** A run that succeeded and has no steps is reported without its record. No caller needs the input. */
function resultOf(run: RunRecord | null): object {
  if (run?.state === 'SUCCEEDED' && run.steps === undefined)
    return {
      type: 'succeeded',
      result: run.result,
      resultTypes: run.resultTypes,
      resultNotKept: whyNotKept(run.result),
    };
  return { type: 'shown', execution: run && { ...run, task: withInput(run.task, { value: null }) } };
}
