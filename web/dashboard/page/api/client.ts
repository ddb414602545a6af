import { keepPreviousData, QueryClient, useQuery, type UseQueryResult } from '@tanstack/preact-query';
import { useEffect, useRef } from 'preact/hooks';
import { queryString, type Query } from '../location.js';

/** Longer than the node's own request timeout. */
const TIMEOUT_MS = 25_000;
/** The node caches its responses for a second. */
const NODE_CACHE_MS = 1_100;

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

async function request<T>(path: string, query: Query, init: RequestInit): Promise<T> {
  // Resolve against the origin, because fetch rejects URLs that contain credentials.
  const url = new URL(`/api/v1/${path}${queryString(query)}`, location.origin);
  const response = await fetch(url, { ...init, signal: AbortSignal.timeout(TIMEOUT_MS) }).catch(() => {
    throw new ApiError(0, 'This node is not responding. Check that it is running.');
  });
  if (response.ok) return response.json() as Promise<T>;
  const message = (await response.text()).trim();
  throw new ApiError(response.status, message || `The node responded with status ${response.status}.`);
}

/** A template tag for API paths. It encodes the interpolated ids. */
export function path(parts: TemplateStringsArray, ...ids: readonly string[]): string {
  return String.raw({ raw: parts }, ...ids.map(encodeURIComponent));
}

export function get<T>(path: string, query: Query = {}): Promise<T> {
  return request(path, query, {});
}

/** Sends a change without refreshing the data on the page. */
export function send<T>(path: string, query: Query = {}, json?: object): Promise<T> {
  const body = json ? JSON.stringify(json) : null;
  return request(path, query, { method: 'POST', headers: { 'content-type': 'application/json' }, body });
}

export function refresh(): void {
  for (const delayMs of [0, NODE_CACHE_MS]) setTimeout(() => void queryClient.invalidateQueries(), delayMs);
}

/** Sends a change, and then refreshes the data on the page. */
export function post<T>(path: string, query: Query = {}, json?: object): Promise<T> {
  return send<T>(path, query, json).finally(refresh);
}

export type ApiQuery<T> = UseQueryResult<T, ApiError>;

type Polling<T> = {
  /** The polling interval, or false to stop. Polling pauses while the tab is hidden. Default: 3 s. */
  readonly everyMs?: number | ((data: T | undefined) => number | false);
  readonly enabled?: boolean;
  /** Adds a `fromMs` field that is this long before the time of each request. */
  readonly lastMs?: number | undefined;
  /** Sends the request. Default: `get`. */
  readonly load?: (path: string, query: Query) => Promise<T>;
};

/** Polls a route. When the query changes, the previous response stays on the page until the new one arrives. */
export function useApi<T>(path: string, query: Query = {}, polling: Polling<T> = {}): ApiQuery<T> {
  const { everyMs = 3_000, enabled = true, lastMs, load = get<T> } = polling;
  return useQuery<T, ApiError>({
    queryKey: [path, query, lastMs],
    queryFn: () => load(path, lastMs === undefined ? query : { ...query, fromMs: Date.now() - lastMs }),
    refetchInterval: ({ state }) => (typeof everyMs === 'number' ? everyMs : everyMs(state.data)),
    placeholderData: keepPreviousData as never,
    enabled,
  });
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
