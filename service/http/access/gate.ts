import type { IncomingHttpHeaders } from 'node:http';
import { performance } from '../../../runtime/node/real-time.js';
import { DEFAULT_MAX_SESSIONS } from '../../config/defaults.js';
import type { Log } from '../../log/log.js';
import {
  maxBodyBytesOf,
  plainText,
  retryLater,
  roleFor,
  unready,
  type RouteRequest,
  type Reply,
  type Route,
} from '../route.js';
import { identify, refusalOf, tokenIn, type AccessRules } from './authorization.js';
import { ConcurrencyLimit, RateLimit } from './client-limits.js';
import { includesRole, isForChanges, type Caller } from '../../client/roles.js';
import { audit } from './audit.js';
import { confineRequest } from './namespace-scope.js';
import { Pacer, type Urgency } from './pacer.js';
import type { ClusterTokens } from './cluster-tokens.js';
import { CLUSTER_TOKEN_PREFIX } from './token-list.js';
import { RECHECK_MS, Revocations } from './revocations.js';

const DEFAULT_REQUESTS_PER_SECOND = 1_000;
const MAX_REQUESTS = 64;
const MAX_STREAMS = 32;
const DEFAULT_MESSAGES_PER_SECOND = 200_000;
/** A worker has a poll, a heartbeat and a report in flight, and a stream of requests if it also submits runs. */
const REQUESTS_PER_SESSION = 4;
/** The limit on the bodies of all the remote clients' requests in flight. */
const MAX_REMOTE_BYTES = 256 * 1024 * 1024;
/** How long a request waits for a new member's first read of the tokens. It covers an election. */
const FIRST_READ_MS = 8_000;

export type GateRules = AccessRules & {
  readonly clusterTokens?: Pick<ClusterTokens, 'refresh' | 'refreshIfStale' | 'isUnchecked'> | undefined;
  readonly findOutage?: () => string | undefined;
  /** The rate limit per client. */
  readonly requestsPerSecond?: number | undefined;
  /** The rate limit per client for the messages of remote producers and workers. */
  readonly messagesPerSecond?: number | undefined;
  readonly maxSessions?: number | undefined;
  /**
   * Whether access tokens identify the clients. If so, each client gets a default rate limit and at most half of the
   * concurrency limit.
   */
  readonly hasNamedClients?: boolean;
};

export type Content = Omit<RouteRequest, 'caller' | 'headers' | 'peer'>;

export type Arrival = {
  readonly headers: IncomingHttpHeaders;
  /** The remote address and port. */
  readonly peer: string;
  /** Reads the parameters and body, after authorization. Resolves with an error response if they are unreadable. */
  read(): Promise<Content | Reply>;
};

const ANYBODY: Caller = Object.freeze({ name: '(anybody)', role: 'monitor' });

/** Authenticates, authorizes and rate-limits every HTTP and gRPC request, and writes the audit log. */
export class Gate {
  /** Also applies to each line of a stream of requests. */
  readonly messageRate: RateLimit;
  /** The most requests and streams that remote producers and workers may have in flight. */
  readonly maxRemoteRequests: number;
  readonly #rate: RateLimit | undefined;
  readonly #requests: ConcurrencyLimit;
  readonly #streams: ConcurrencyLimit;
  readonly #remoteRequests: ConcurrencyLimit;
  readonly #remoteBytes: ConcurrencyLimit;
  readonly #pacer = new Pacer();
  readonly #revocations = new Revocations((headers) => identify(this.rules, headers));

  constructor(
    private readonly rules: GateRules,
    private readonly log: Log,
  ) {
    const share = rules.hasNamedClients === true ? 0.5 : 1;
    const perSecond =
      rules.requestsPerSecond ?? (rules.hasNamedClients === true ? DEFAULT_REQUESTS_PER_SECOND : undefined);
    this.#rate = perSecond === undefined ? undefined : new RateLimit(perSecond);
    this.#requests = new ConcurrencyLimit('requests', MAX_REQUESTS, MAX_REQUESTS * share);
    this.#streams = new ConcurrencyLimit('streams', MAX_STREAMS, MAX_STREAMS * share);
    this.messageRate = new RateLimit(rules.messagesPerSecond ?? DEFAULT_MESSAGES_PER_SECOND, 'messages');
    const most = (this.maxRemoteRequests = REQUESTS_PER_SESSION * (rules.maxSessions ?? DEFAULT_MAX_SESSIONS));
    this.#remoteRequests = new ConcurrencyLimit('requests of producers and workers', most, most * share);
    this.#remoteBytes = new ConcurrencyLimit('bytes', MAX_REMOTE_BYTES, MAX_REMOTE_BYTES * share);
  }

  /** Serves a request and never rejects. The caller must consume or destroy the response's stream, if any. */
  async serve(route: Route, arrival: Arrival): Promise<Reply> {
    const { headers, peer } = arrival;
    // Health probes bypass the limits. Otherwise a busy node would fail its probe and be killed.
    if (route.purpose === 'health') {
      const content = { named: {}, query: new URLSearchParams(), body: '', type: '' };
      return route.respond({ ...content, headers, peer, caller: ANYBODY });
    }
    this.rules.clusterTokens?.refreshIfStale();
    let caller = identify(this.rules, headers);
    if ('status' in caller) caller = await this.#identifyAfterRead(headers, caller);
    else if (this.rules.clusterTokens?.isUnchecked(caller.name) === true && !isForDiagnosis(route))
      caller = await this.#identifyAfterFirstRead(route, headers);
    if ('status' in caller) return caller;
    if (route.remote !== undefined) return this.#serveRemote(route, arrival, caller);
    const limit = route.isEndless === true ? this.#streams : this.#requests;
    const excess = this.#rate?.take(caller.name) ?? limit.take(caller.name);
    if (excess !== undefined) return excess;
    const reply = refusalOf(this.rules, route, caller, headers) ?? (await this.#respond(route, arrival, caller));
    const { status, stream, about = {} } = reply;
    if (isForChanges(roleFor(route))) audit(this.log, caller, { from: peer, path: route.path, status }, about);
    if (stream === undefined) limit.release(caller.name);
    else stream.once('close', () => limit.release(caller.name));
    if (stream !== undefined) this.#revocations.watch(stream, headers, caller);
    return reply;
  }

  /** A client takes a refusal as final. So a member must not refuse a new token only because its copy is behind. */
  async #identifyAfterRead(headers: IncomingHttpHeaders, refusal: Reply): Promise<Caller | Reply> {
    const { clusterTokens } = this.rules;
    if (clusterTokens === undefined || !tokenIn(headers.authorization).startsWith(CLUSTER_TOKEN_PREFIX)) return refusal;
    if (!this.#hasOutage() && (await clusterTokens.refresh())) return identify(this.rules, headers);
    return unready(retryLater(503, "this member does not know the token, and cannot reach the cluster's store"));
  }

  async #identifyAfterFirstRead({ remote }: Route, headers: IncomingHttpHeaders): Promise<Caller | Reply> {
    const untilMs = performance.now() + FIRST_READ_MS;
    while (!this.#hasOutage() && performance.now() < untilMs)
      if (await this.rules.clusterTokens!.refresh()) return identify(this.rules, headers);
    const outage = this.rules.findOutage?.();
    const reason = `this member has not read the revoked tokens yet: ${outage ?? "the cluster's store does not respond"}`;
    // A command would wait for Retry-After, instead of reporting the outage.
    const reply = remote === undefined ? plainText(503, reason) : retryLater(503, reason);
    return outage === undefined ? reply : unready(reply);
  }

  #hasOutage(): boolean {
    return this.rules.findOutage?.() !== undefined;
  }

  /** Serves a remote producer or worker. These routes write the audit log themselves, because they are so busy. */
  async #serveRemote(route: Route, arrival: Arrival, caller: Caller): Promise<Reply> {
    const { headers } = arrival;
    const { name } = caller;
    const isChunked = headers['transfer-encoding'] !== undefined;
    const bytes = Math.min(maxBodyBytesOf(route), isChunked ? Infinity : Number(headers['content-length'] ?? 0));
    const refusal =
      this.messageRate.take(name) ?? refusalOf(this.rules, route, caller, headers) ?? this.#remoteRequests.take(name);
    if (refusal !== undefined) return refusal;
    const excess = this.#remoteBytes.take(name, bytes);
    if (excess !== undefined) {
      this.#remoteRequests.release(name);
      return excess;
    }
    const release = (): void => {
      this.#remoteRequests.release(name);
      this.#remoteBytes.release(name, bytes);
    };
    const startedMs = performance.now();
    const reply = await this.#respond(route, arrival, caller);
    if (reply.stream !== undefined) {
      this.#revocations.watch(reply.stream.once('close', release), headers, caller, reply.revoke);
      return reply;
    }
    release();
    // A long poll must not deliver an assignment to a token that was revoked while it waited.
    const current = performance.now() - startedMs < RECHECK_MS ? caller : identify(this.rules, headers);
    return 'status' in current ? current : reply;
  }

  async #respond(route: Route, { read, headers, peer }: Arrival, caller: Caller): Promise<Reply> {
    try {
      const content = await read();
      if ('status' in content) return content;
      const asked = confineRequest(route, { ...content, headers, peer, caller });
      const reply =
        'status' in asked ? asked : await this.#pacer.run(urgencyOf(route, asked), () => this.#ask(route, asked));
      const hadNoEffect = route.purpose === 'read' || reply.headers?.['retry-after'] !== undefined;
      const isUnready = reply.status === 503 && hadNoEffect && this.#hasOutage();
      return { ...(isUnready ? unready(reply) : reply), about: { ...content.named, ...reply.about } };
    } catch (error) {
      this.log('error', 'page-failed', { path: route.path, error: String(error) });
      return plainText(500, "internal error; see the node's log for the cause");
    }
  }

  /** Calls the route. A long poll counts as a stream while it waits, so that long polls cannot block other requests. */
  async #ask(route: Route, asked: RouteRequest): Promise<Reply> {
    // A remote client that has stopped waiting has sent its request to another member.
    if (route.remote !== undefined && asked.exchange?.destroyed === true)
      return plainText(408, 'the connection has closed');
    if (route.awaitsChange?.(asked) !== true) return route.respond(asked);
    const { name } = asked.caller;
    const excess = this.#streams.take(name);
    if (excess !== undefined) return excess;
    this.#requests.release(name);
    try {
      return await route.respond(asked);
    } finally {
      this.#streams.release(name);
      this.#requests.retake(name);
    }
  }
}

/** Status and metrics hold no runs, and an operator needs them to find out why a new member cannot join. */
function isForDiagnosis(route: Route): boolean {
  return route.remote === undefined && includesRole('monitor', roleFor(route));
}

/** Looks only at the start of the body, because parsing is a part of the work that has to wait. */
function urgencyOf({ remote }: Route, { body }: RouteRequest): Urgency {
  if (remote !== 'json') return 'new';
  return /"type"\s*:\s*"(heartbeat|resume)"/.test(body.slice(0, 1_024)) ? 'lease' : 'work';
}
