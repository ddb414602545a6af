import { PERMANENT_FAILURE, type Amendment, type Notification } from '../../../scheduler/model/index.js';
import { includesRole, SUBMITS_RUNS, type Caller } from '../../client/roles.js';
import { z } from 'zod';
import type { ObservedRecord } from '../../../runtime/actor/observation.js';
import type { DeadLetterAnswer, LocalClient, RunningNode } from '../../../runtime/node/index.js';
import { clearInterval, clearTimeout, setInterval, setTimeout } from '../../../runtime/node/real-time.js';
import type { Message } from '../../../runtime/schema/data.js';
import { schedulerObservation } from '../../../scheduler/observations.js';
import {
  responseTimeoutMs,
  SESSIONS_ACTOR,
  workerRequests,
  type SessionRequest,
} from '../../../scheduler/remote/index.js';
import type { RemoteResult, WorkerRequest, WorkerResponse } from '../../../scheduler/remote-client/index.js';
import { refusalOfOldWorker } from '../../control/old-releases.js';
import { decodeOpaqueLine, responseEncoderOf, WORKER_PATH } from '../../control/wire.js';
import type { NodePart } from '../../lifecycle/node-part.js';
import type { Log } from '../../log/log.js';
import { withoutSecrets } from '../../process/error-secrets.js';
import { audit } from '../access/audit.js';
import { RECHECK_MS } from '../access/revocations.js';
import type { Tokens } from '../access/tokens.js';
import { postRoute, type DescribedRoute } from '../api/described-route.js';
import { plainText, unready, type Reply, type RouteRequest } from '../route.js';
import { AttemptOwners } from './attempt-owners.js';
import { withAllowedNotifications } from './child-notifications.js';

const STOPPING = 'this node is stopping; use another member';
const QUOTED_LENGTH = 500;

const workerResponse = z.looseObject({
  type: z.enum(['session', 'renewed', 'commands', 'reported', 'closed', 'refused']),
});

/** Passes the requests of remote workers to the actor that holds their sessions. */
export class WorkerPart implements NodePart {
  readonly route: DescribedRoute = postRoute('worker', {
    name: 'sendWorkerRequest',
    summary: "Open, renew or close a worker's session, wait for assignments, or report results",
    role: 'worker',
    remote: 'json',
    response: workerResponse,
    handle: (asked) => this.#serve(asked),
  });
  readonly observedTypes = ['attempt-snoozed'];
  readonly owners = new AttemptOwners();
  /** The callbacks of the requests in flight, by question id. */
  readonly #waiting = new Map<number, (response: WorkerResponse) => void>();
  #client: LocalClient | undefined;
  #member = '';
  /** Runs from the first request on, so that a node without remote workers can sleep. */
  #timer: NodeJS.Timeout | undefined;

  constructor(
    private readonly tokens: Pick<Tokens, 'namesWith'> | undefined,
    private readonly findOutage: () => string | undefined,
    private readonly log: Log,
  ) {}

  started(node: RunningNode): void {
    this.#member = node.node;
    this.#client = node.connect((questionId, message) => this.#waiting.get(questionId)?.(responseIn(message)));
  }

  observed(record: ObservedRecord): void {
    const snoozed = schedulerObservation(record, 'attempt-snoozed');
    if (snoozed?.worker === undefined) return;
    const { executionId, attempt, token, worker } = snoozed;
    this.owners.rememberSnooze({ executionId, attempt, fencingToken: token }, worker);
  }

  /** Sends the workers to other members. Their sessions stay open, so their attempts continue. */
  endWork(): void {
    clearInterval(this.#timer);
    this.#client?.close();
    this.#client = undefined;
    this.#refuseAll(STOPPING);
  }

  async #serve(asked: RouteRequest): Promise<Reply> {
    const request = parseWorkerRequest(asked.body);
    if (typeof request === 'string') return plainText(400, request.slice(0, QUOTED_LENGTH));
    const message = 'offer' in request ? refusalOfOldWorker(asked.headers, request.offer) : undefined;
    if (message !== undefined) return replyWith({ type: 'refused', code: 'unsupported', message }, asked);
    const outage = this.#client === undefined ? STOPPING : this.findOutage();
    if (outage !== undefined) {
      const refusal = replyWith(unavailable(outage), asked);
      // Another member would only forward a request of this member's session, so its worker has to resume.
      return 'member' in request && request.member === this.#member ? refusal : unready(refusal);
    }
    const response = await this.#ask(request, asked);
    for (const command of response.type === 'commands' ? response.commands : [])
      if (command.kind === 'start') this.owners.remember(command.work, asked.caller.name);
    if (request.type === 'open' && response.type === 'session') {
      const source = { from: asked.peer, path: WORKER_PATH, status: 200 };
      audit(this.log, asked.caller, source, { verb: 'open', session: response.session });
    }
    return replyWith(response, asked);
  }

  #ask(request: WorkerRequest, { caller, exchange }: RouteRequest): Promise<WorkerResponse> {
    this.#timer ??= setInterval(() => this.#check(), RECHECK_MS).unref();
    const { name: owner, namespace } = caller;
    if (request.type === 'call')
      request = { ...request, calls: request.calls.map((call) => withAllowedNotifications(call, caller)) };
    if (request.type === 'report') request = { ...request, results: request.results.map(withSafeReason) };
    if (request.type === 'report' && !includesRole(caller.role, SUBMITS_RUNS))
      request = { ...request, results: request.results.map((result) => withAllowedAmendment(result, caller)) };
    const questionId = this.#send({ type: 'worker-request', owner, ...(namespace && { namespace }), request });
    return new Promise((resolve) => {
      const timeoutMs = responseTimeoutMs(request);
      const timer = setTimeout(() => respond(unavailable(`no response within ${timeoutMs} ms`)), timeoutMs);
      const respond = (response: WorkerResponse): void => {
        this.#waiting.delete(questionId);
        clearTimeout(timer);
        resolve(response);
      };
      this.#waiting.set(questionId, respond);
      if (request.type !== 'poll') return;
      exchange?.once('close', () => {
        if (!this.#waiting.has(questionId)) return;
        const { session, epoch, member } = request;
        this.#send({ type: 'poll-abandoned', owner, session, epoch, member });
        respond(unavailable('the connection has closed'));
      });
    });
  }

  #send(request: SessionRequest): number {
    return this.#client?.ask(SESSIONS_ACTOR, request) ?? 0;
  }

  /** Ends the sessions of revoked tokens. During an outage, ends the polls, so that their workers fail over. */
  #check(): void {
    if (this.tokens !== undefined) this.#send({ type: 'keep-owners', owners: this.tokens.namesWith('worker') });
    const outage = this.findOutage();
    if (outage !== undefined) this.#refuseAll(outage);
  }

  #refuseAll(reason: string): void {
    for (const respond of this.#waiting.values()) respond(unavailable(reason));
  }
}

/** Returns the request, or the reason why it is invalid. The actor checks the limits of its fields. */
function parseWorkerRequest(body: string): WorkerRequest | string {
  let value: unknown;
  try {
    value = decodeOpaqueLine(body);
  } catch (error) {
    return (error as Error).message;
  }
  return workerRequests.check(value) ?? (value as WorkerRequest);
}

/** A worker in another language sends its errors as they are. */
function withSafeReason<Result extends { readonly error?: string }>(result: Result): Result {
  return result.error === undefined ? result : { ...result, error: withoutSecrets(result.error) };
}

function responseIn(message: Message): WorkerResponse {
  if (message.type !== 'dead-letter') return message as WorkerResponse;
  const { reason, detail } = message as DeadLetterAnswer;
  return unavailable(
    reason === 'no-such-actor'
      ? 'this node holds no sessions: it only holds the store, or is stopping; use another member'
      : `this node did not accept the request: ${detail || reason}`,
  );
}

function replyWith(response: WorkerResponse, { headers }: RouteRequest): Reply {
  return { status: 200, type: 'application/json', body: `${responseEncoderOf(headers)(response)}\n` };
}

function unavailable(message: string): WorkerResponse {
  return { type: 'refused', code: 'unavailable', message };
}

/** Only a token that may submit runs can make the cluster run a command or send a request. */
function withAllowedAmendment(result: RemoteResult, caller: Caller): RemoteResult {
  const { executionId, fencingToken, ok, snoozeMs, value } = result;
  const onFailure = ok || snoozeMs === undefined ? undefined : (value as Amendment | undefined)?.options?.onFailure;
  // The amendment has not been validated yet.
  if (onFailure === undefined || (onFailure as Partial<Notification> | null)?.executor?.kind === 'function')
    return result;
  const error = `not started: the token ${caller.name} may not submit runs, so it cannot add its handler's onFailure; share the options with defineTask(), or use the role worker+producer`;
  return { executionId, fencingToken, ok, error, mayHaveHappened: false, classes: [PERMANENT_FAILURE] };
}
