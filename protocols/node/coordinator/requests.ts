import {
  COORDINATOR_ACTOR,
  ONE_PAGE,
  type CoordinatorAnswer,
  type CoordinatorRequest,
  type KeyValue,
} from '../../coordinator/index.js';
import { RequestError, type RequestOptions } from '../../../runtime/node/request-error.js';
import type { RunningNode } from '../../../runtime/node/running-node.js';
import { FinalRequestError, retry, retryRead, type RetryOptions } from '../../../runtime/node/requests/retry.js';

type Replies = {
  txn: 'txn-done';
  read: 'read-done';
  'lease-grant': 'lease-granted';
  'lease-keep-alive': 'lease-kept';
  'lease-revoke': 'lease-revoked';
};
type Request = Extract<CoordinatorRequest, { type: keyof Replies }>;
type ReplyTo<R extends Request> = Extract<CoordinatorAnswer, { type: Replies[R['type']] }>;
type Failure = Extract<CoordinatorAnswer, { type: 'failed' }>;

/** The keys under a prefix at one revision. */
export interface Listing {
  readonly revision: number;
  readonly entries: readonly KeyValue[];
}

/** Sends a request to the node's coordinator once. A `failed` reply becomes the `cause` of a RequestError. */
export async function askOnce<R extends Request>(
  node: RunningNode,
  request: R,
  options: RequestOptions,
): Promise<ReplyTo<R>> {
  const reply = (await node.ask(COORDINATOR_ACTOR, request as Request, options)) as CoordinatorAnswer;
  if (reply.type !== 'failed') return reply as ReplyTo<R>;
  // `unknown` means that the request may have taken effect. `retry` repeats an `unavailable` error unless it is final.
  if (reply.isFinal === true) throw new FinalRequestError('unavailable', reply.detail, true, { cause: reply });
  const code = reply.error === 'unavailable' || reply.error === 'unknown' ? 'unavailable' : 'invalid';
  throw new RequestError(code, reply.detail, reply.error === 'unknown', { cause: reply });
}

/** Repeats a request, with the same request id, until it succeeds or fails for good. */
export async function ask<R extends Request>(
  node: RunningNode,
  what: string,
  request: R,
  options: RetryOptions,
): Promise<ReplyTo<R>> {
  return (request.type === 'read' ? retryRead : retry)(what, options, (attempt) => askOnce(node, request, attempt));
}

/** Whether the coordinator refused a request because its lease has ended. */
export function isLeaseGone(error: unknown): boolean {
  return error instanceof RequestError && (error.cause as Partial<Failure> | undefined)?.error === 'lease-not-found';
}

export async function readKey(node: RunningNode, what: string, key: string, options: RetryOptions): Promise<Listing> {
  const read = { type: 'read', operations: [{ kind: 'get', key }] } as const;
  const { revision, results } = await ask(node, what, read, options);
  return { revision, entries: results.flatMap((result) => (result.kind === 'get' ? (result.found ?? []) : [])) };
}

/** Reads a prefix at one revision. A remote store sends it in pages, because the size of a message is limited. */
export async function readPrefix(node: RunningNode, prefix: string, options: RetryOptions): Promise<Listing> {
  const timed = { startedMs: performance.now(), ...options };
  const first = { kind: 'range', prefix, limit: hasRemoteStore(node) ? ONE_PAGE : 0 } as const;
  let earlier: { readonly revision: number; readonly entries: KeyValue[] } | undefined;
  for (;;) {
    const range = earlier ? { ...first, revision: earlier.revision, from: `${earlier.entries.at(-1)?.key}\0` } : first;
    const reply = await ask(node, `list ${JSON.stringify(prefix)}`, { type: 'read', operations: [range] }, timed);
    const [page] = reply.results;
    if (page?.kind === 'range') {
      earlier ??= { revision: reply.revision, entries: [] };
      for (const entry of page.found) earlier.entries.push(entry);
      if (!page.more) return earlier;
    } else {
      // The store has compacted the revision of the first page, so the listing starts again.
      earlier = undefined;
    }
  }
}

/** Whether the coordinator is a lease member, which sends its requests to a store instead of keeping a replica. */
export function hasRemoteStore(node: RunningNode): boolean {
  return node.stateOf(COORDINATOR_ACTOR, (state: object) => 'storePosition' in state) ?? false;
}

export function newRequestId(): string {
  return crypto.randomUUID();
}

/** Throws unless a key, prefix or name is a string that a message can hold. */
export function checkString(name: string, value: unknown): void {
  if (typeof value === 'string' && value.isWellFormed()) return;
  const got = typeof value === 'string' ? 'one with a lone surrogate' : typeof value;
  throw new RequestError('invalid', `${name} must be a string, got ${got}`, false);
}

/** The error of a call that was still waiting when its node stopped or its signal aborted. Otherwise undefined. */
export function interruptionOf(node: RunningNode, what: string, signal: AbortSignal | undefined): Error | undefined {
  if (signal?.aborted === true)
    return new RequestError('aborted', `${what} was aborted`, false, { cause: signal.reason });
  if (!node.signal.aborted) return undefined;
  const cause = node.signal.reason as Error;
  return new RequestError('stopped', `${what} did not start: ${cause.message}`, false, { cause });
}
