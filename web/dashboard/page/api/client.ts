import { keepPreviousData, QueryClient, useQuery, type UseQueryResult } from '@tanstack/preact-query';
import { useEffect, useRef, useState } from 'preact/hooks';
import { formatClock } from '../format.js';
import { queryString, type Query } from '../location.js';

/** Longer than the node's own request timeout. */
const TIMEOUT_MS = 25_000;
/** The node caches its responses for a second. */
const NODE_CACHE_MS = 1_100;
/** Longer than a search, which the node stops after 3 s. */
const OVERDUE_MS = 5_000;

const NO_RESPONSE = 'This node is not responding. Check that it is running.';
const UNKNOWN_OUTCOME = 'The node did not respond, so the change may or may not have been made.';

export const queryClient = new QueryClient({
  // The browser reports "offline" when it has no internet access, but the node may still be reachable.
  defaultOptions: { queries: { retry: false, networkMode: 'always', gcTime: 60_000 } },
});

/** A failed request. `status` is 0 if the node did not respond. */
export class ApiError extends Error {
  constructor(
    readonly status: number,
    message: string,
  ) {
    super(message);
  }
}

/** `silence` is the error message for a response that does not arrive whole. */
async function request<T>(path: string, query: Query, init: RequestInit, silence: string): Promise<T> {
  // Resolve against the origin, because fetch rejects URLs that contain credentials.
  const url = new URL(`/api/v1/${path}${queryString(query)}`, location.origin);
  const lost = (): never => {
    throw new ApiError(0, silence);
  };
  const response = await fetch(url, { ...init, signal: AbortSignal.timeout(TIMEOUT_MS) }).catch(lost);
  // These statuses come from a reverse proxy.
  if (response.status === 502 || response.status === 504) lost();
  if (response.ok) return response.json().catch(lost) as Promise<T>;
  const message = (await response.text().catch(lost)).trim();
  throw new ApiError(response.status, message || `The node responded with status ${response.status}.`);
}

/** A template tag for API paths. It encodes the interpolated ids. */
export function path(parts: TemplateStringsArray, ...ids: readonly string[]): string {
  return String.raw({ raw: parts }, ...ids.map(encodeURIComponent));
}

export function get<T>(path: string, query: Query = {}): Promise<T> {
  return request(path, query, {}, NO_RESPONSE);
}

/** Sends a POST request that changes nothing. */
export function send<T>(path: string, query: Query): Promise<T> {
  return request(path, query, postOf(undefined), NO_RESPONSE);
}

function postOf(json: object | undefined): RequestInit {
  return { method: 'POST', headers: { 'content-type': 'application/json' }, body: json ? JSON.stringify(json) : null };
}

function refresh(): void {
  for (const delayMs of [0, NODE_CACHE_MS]) setTimeout(() => void queryClient.invalidateQueries(), delayMs);
}

/** Sends a change, and then refreshes the data on the page. */
export function post<T>(path: string, query: Query = {}, json?: object): Promise<T> {
  return request<T>(path, query, postOf(json), UNKNOWN_OUTCOME).finally(refresh);
}

/** The idempotency key of each change that was sent and has not succeeded. */
const unconfirmedKeys = new Map<string, string>();

/** Like `post`, with an idempotency key. Only the same change gets the same key, and only until it has succeeded. */
export async function postOnce<T>(path: string, query: Query = {}, json?: object): Promise<T> {
  const change = JSON.stringify([path, query, json]);
  const submission = unconfirmedKeys.get(change) ?? randomKey();
  unconfirmedKeys.set(change, submission);
  const response = await post<T>(path, { ...query, submission }, json);
  unconfirmedKeys.delete(change);
  return response;
}

/** `crypto.randomUUID` is not available on pages that are served over plain HTTP. */
function randomKey(): string {
  return Array.from(crypto.getRandomValues(new Uint8Array(8)), (byte) => byte.toString(16).padStart(2, '0')).join('');
}

/** If `error` is set, `data` is the last response and may be out of date. */
export type ApiQuery<T> = Pick<UseQueryResult<T, ApiError>, 'data' | 'error' | 'isPlaceholderData' | 'refetch'>;

/** The data of a query, unless it may be out of date. Use it where the page has no room for a warning. */
export function currentData<T>({ data, error, isPlaceholderData }: ApiQuery<T>): T | undefined {
  return error === null && !isPlaceholderData ? data : undefined;
}

/** Gives a query an error while its response is overdue. The request continues, because the node may only be slow. */
export function useDeadline<T>(query: UseQueryResult<T, ApiError>, overdueMs = OVERDUE_MS): ApiQuery<T> {
  const { data, error, isPlaceholderData, refetch, isFetching, dataUpdatedAt } = query;
  const [overdue, setOverdue] = useState<ApiError | null>(null);
  useEffect(() => {
    if (!isFetching) return undefined;
    const message = `This node is not responding. The page has been waiting since ${formatClock(Date.now())}.`;
    const timer = setTimeout(() => setOverdue(new ApiError(0, message)), overdueMs);
    return () => {
      clearTimeout(timer);
      setOverdue(null);
    };
  }, [isFetching, dataUpdatedAt]);
  return { data, error: error ?? overdue, isPlaceholderData, refetch };
}

type Polling<T> = {
  /** The polling interval, or false to stop. Polling pauses while the tab is hidden. Default: 3 s. */
  readonly everyMs?: number | ((data: T | undefined) => number | false);
  /** The data counts as out of date when a request has taken this long. Default: 5 s. */
  readonly overdueMs?: number;
  readonly enabled?: boolean;
  /** Adds a `fromMs` field that is this long before the time of each request. */
  readonly lastMs?: number | undefined;
  /** Sends the request. Default: `get`. */
  readonly load?: (path: string, query: Query) => Promise<T>;
};

/** Polls a route. When the query changes, the previous response stays on the page until the new one arrives. */
export function useApi<T>(path: string, query: Query = {}, polling: Polling<T> = {}): ApiQuery<T> {
  const { everyMs = 3_000, overdueMs, enabled = true, lastMs, load = get<T> } = polling;
  const polled = useQuery<T, ApiError>({
    queryKey: [path, query, lastMs],
    queryFn: () => load(path, lastMs === undefined ? query : { ...query, fromMs: Date.now() - lastMs }),
    refetchInterval: ({ state }) => (typeof everyMs === 'number' ? everyMs : everyMs(state.data)),
    placeholderData: keepPreviousData as never,
    enabled,
  });
  return useDeadline(polled, overdueMs);
}

/** Fetches a query again after `version` has changed, once the node's cached response has expired. False skips it. */
export function useRefetchAfterChange({ refetch }: ApiQuery<unknown>, version: string | false): void {
  const first = useRef(version);
  useEffect(() => {
    if (version === false || version === first.current) return undefined;
    first.current = false;
    const timer = setTimeout(() => void refetch(), NODE_CACHE_MS);
    return () => clearTimeout(timer);
  }, [version]);
}
