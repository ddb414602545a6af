import { z } from 'zod';
import type { ControlVerbs } from '../../control/control-verbs.js';
import { ANY_ROLE } from '../../client/roles.js';
import { responseEncoderOf, LINES_TYPE, MAX_BATCH_LINES, REQUESTS_PATH } from '../../control/wire.js';
import type { NodePart } from '../../lifecycle/node-part.js';
import type { Log } from '../../log/log.js';
import { ConcurrencyLimit, type RateLimit } from '../access/client-limits.js';
import { postRoute, type DescribedRoute } from '../api/described-route.js';
import { plainText, retryLater, unready, type Reply, type RouteRequest } from '../route.js';
import type { LineConnection } from './line-connection.js';
import { ConnectionPool } from './connection-pool.js';
import { RequestConnection, type RequestServices } from './request-connection.js';
import { SubmissionAudit } from './submission-audit.js';

/** The most requests that may wait for a result. One token may have half of them. */
const MAX_HELD = 200_000;
const STOPPING = 'this node is stopping; use another member';

const responseLine = z.strictObject({
  id: z.union([z.int(), z.string(), z.null()]).describe('The id of the request. Null if the stream is being closed.'),
  ok: z.boolean(),
  result: z.looseObject({ type: z.string() }).exactOptional(),
  error: z.string().exactOptional(),
  mayHaveHappened: z.boolean().exactOptional(),
  refusal: z.enum(['unauthorized', 'forbidden', 'invalid']).exactOptional(),
});

/** Serves remote producers. The route streams JSON lines, so it is not part of the gRPC service. */
export class ProducerPart implements NodePart, RequestServices {
  readonly pool: ConnectionPool;
  readonly submissions: SubmissionAudit;
  readonly held = new ConcurrencyLimit('held requests', MAX_HELD, MAX_HELD / 2);
  readonly route: DescribedRoute = postRoute('requests', {
    name: 'sendRequests',
    summary: 'Send requests as JSON lines, and stream each response when it is ready',
    role: ANY_ROLE,
    remote: 'lines',
    response: responseLine,
    handle: (asked) => this.#serveBatch(asked),
  });
  #isStopping = false;

  constructor(
    readonly verbs: () => ControlVerbs,
    readonly findOutage: () => string | undefined,
    readonly log: Log,
    rate: RateLimit,
  ) {
    this.pool = new ConnectionPool(rate);
    this.submissions = new SubmissionAudit(log);
  }

  /** Sends the clients to other members before this node leaves the cluster. */
  endWork(): void {
    this.#isStopping = true;
    this.pool.hangUp(STOPPING);
    this.submissions.flush();
  }

  #refusal(): Reply | undefined {
    const reason = this.#isStopping ? STOPPING : this.findOutage();
    return reason === undefined ? undefined : unready(retryLater(503, reason));
  }

  #requestConnection({ caller, peer, headers }: RouteRequest): RequestConnection {
    const [, seconds] = /\bwait=(\d{1,4})\b/.exec(String(headers['prefer'])) ?? [];
    const waitMs = seconds === undefined ? undefined : 1000 * Number(seconds);
    return new RequestConnection(this, caller, { from: peer, path: REQUESTS_PATH }, responseEncoderOf(headers), waitMs);
  }

  #serveBatch(asked: RouteRequest): Reply {
    const body = asked.body.trimEnd();
    if (body.split('\n', MAX_BATCH_LINES + 1).length > MAX_BATCH_LINES) {
      return plainText(413, `the body has more than ${MAX_BATCH_LINES} lines; send fewer requests at a time`);
    }
    return this.#refusal() ?? streamReply(this.#requestConnection(asked).end(`${body}\n`));
  }
}

function streamReply(stream: LineConnection): Reply {
  return { status: 200, type: LINES_TYPE, body: '', stream, revoke: () => stream.revoke() };
}
