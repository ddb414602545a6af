import type { EventEmitter } from 'node:events';
import type { IncomingHttpHeaders } from 'node:http';
import type { Readable } from 'node:stream';
import { orUndefined } from '../../runtime/assert.js';
import type { Caller, NeededRole } from '../client/roles.js';
import { UNREADY_HEADER } from '../control/member-headers.js';
import { MAX_BODY_BYTES } from '../parsing/read-body.js';
import { jsonOf } from '../values/json.js';

export const BYTES_TYPE = 'application/octet-stream';
export const EVENTS_TYPE = 'text/event-stream';

export type Reply = {
  readonly status: number;
  readonly type: string;
  readonly body: string | Uint8Array;
  readonly headers?: Readonly<Record<string, string>>;
  /** Sent instead of the body: objects if the type is `EVENTS_TYPE`, otherwise bytes. */
  readonly stream?: Readable;
  /** Ends the stream when its token is no longer valid. Default: the stream is destroyed. */
  readonly revoke?: () => void;
  /** Details for the audit log. Must not contain secrets. */
  readonly about?: Readonly<Record<string, string>>;
};

export type RouteRequest = {
  /** The path parameters. */
  readonly named: Readonly<Record<string, string>>;
  readonly query: URLSearchParams;
  /** The body and its media type. Each is '' if absent. */
  readonly body: string;
  readonly type: string;
  /** The HTTP headers, or the metadata of a gRPC call. */
  readonly headers: IncomingHttpHeaders;
  readonly caller: Caller;
  /** The client's address and port. */
  readonly peer: string;
  /** Emits `close` when the response has been sent, or the client has disconnected. Absent for gRPC. */
  readonly exchange?: EventEmitter & { readonly destroyed: boolean };
};

/** A route's access class. `health` routes are public. `read` and `change` routes need authorization; see `access/`. */
export type Purpose = 'health' | 'read' | 'change';

/** The handler of a path such as `/api/v1/tasks/{id}`. `change` routes use POST, and all others GET. */
export type Route = {
  readonly path: string;
  readonly purpose: Purpose;
  /** The minimum role. Default: `operator` for a `change` route, and otherwise `reader`. */
  readonly role?: NeededRole | undefined;
  /** Whether the response is an event stream that lasts until the client disconnects. */
  readonly isEndless?: boolean | undefined;
  /**
   * Set if the route serves remote producers or workers, which have limits of their own. The client sends one JSON
   * document, or JSON lines.
   */
  readonly remote?: 'json' | 'lines' | undefined;
  /** Whether a request is a long poll. While waiting, a long poll counts against the limit on open streams. */
  readonly awaitsChange?: ((asked: Pick<RouteRequest, 'query' | 'body'>) => boolean) | undefined;
  respond(asked: RouteRequest): Reply | Promise<Reply>;
};

export function roleFor({ purpose, role }: Pick<Route, 'purpose' | 'role'>): NeededRole {
  return role ?? (purpose === 'change' ? 'operator' : 'reader');
}

/** A worker's report holds a batch of results, so it may be larger than other requests. */
export function maxBodyBytesOf({ remote }: Route): number {
  return remote === 'json' ? 2 * MAX_BODY_BYTES : MAX_BODY_BYTES;
}

/** Rejects a request that had no effect, and asks the client to retry. */
export function retryLater(status: 429 | 503, reason: string, seconds = 1): Reply {
  return { ...plainText(status, `${reason}; retry in ${seconds} s`), headers: { 'retry-after': String(seconds) } };
}

/** Marks a refusal as this member's own. A TCP load balancer chooses another member only for a new connection. */
export function unready(reply: Reply): Reply {
  return { ...reply, headers: { ...reply.headers, [UNREADY_HEADER]: '1', connection: 'close' } };
}

export function plainText(status: number, text: string): Reply {
  return { status, type: 'text/plain; charset=utf-8', body: `${text}\n` };
}

export function jsonReply(value: unknown): Reply {
  return { status: 200, type: 'application/json', body: `${jsonOf(value)}\n` };
}

export type FoundRoute = Pick<RouteRequest, 'named'> & { readonly route: Route };

/** Finds the route for a request, or returns a 404 or 405 response. */
export function findRoute(routes: readonly Route[], method: string, path: string): FoundRoute | Reply {
  const isChange = method === 'POST';
  // Remote clients send most of the requests, so their routes are found without matching every pattern.
  const remote = routes.find((route) => route.remote !== undefined && route.path === path);
  if (remote !== undefined && isChange) return { route: remote, named: {} };
  const parts = path.split('/').map(decoded);
  const found = routes.flatMap((route) => {
    const named = matchPath(route.path, parts);
    return named === undefined ? [] : [{ route, named }];
  });
  const wanted = found.find(({ route }) => (route.purpose === 'change') === isChange);
  if (wanted !== undefined && (isChange || method === 'GET' || method === 'HEAD')) return wanted;
  if (found.length === 0) {
    return plainText(404, `no such path; the valid paths are ${routes.map((route) => route.path).join(', ')}`);
  }
  const methods = [...new Set(found.flatMap(({ route }) => (route.purpose === 'change' ? ['POST'] : ['GET', 'HEAD'])))];
  const allow = methods.join(', ');
  return { ...plainText(405, `${method} is not allowed here; use ${allow}`), headers: { allow } };
}

function matchPath(
  pattern: string,
  given: readonly (string | undefined)[],
): Readonly<Record<string, string>> | undefined {
  const expected = pattern.split('/');
  if (expected.length !== given.length) return undefined;
  const named = new Map<string, string>();
  for (const [n, part] of expected.entries()) {
    const text = given[n];
    if (text === undefined) return undefined;
    if (part.startsWith('{')) named.set(part.slice(1, -1), text);
    else if (part !== text) return undefined;
  }
  return Object.fromEntries(named);
}

function decoded(text: string): string | undefined {
  return orUndefined(() => decodeURIComponent(text));
}
