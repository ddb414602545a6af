import { decodeLine, encodeLine, LINES_TYPE, REQUESTS_PATH, WORKER_PATH } from '../../service/control/wire.js';
import { definitionOf } from '../task-options.js';

export type Line = { readonly id: number | null; readonly ok: boolean; readonly [field: string]: unknown };

/** A task that calls a function once. */
export function taskOf(id: string, name = 'count', more: object = {}): object {
  return { ...definitionOf(id, name, { value: null }, { kind: 'now' }, { retry: { maxAttempts: 1 } }), ...more };
}

/** Sends the requests in one POST. Resolves when the member has accepted it. */
export function openLines(url: URL, token: string, requests: readonly object[]): Promise<Response> {
  return fetch(new URL(REQUESTS_PATH, url), {
    method: 'POST',
    headers: { authorization: `Bearer ${token}`, 'content-type': LINES_TYPE },
    body: requests.map((request, id) => encodeLine({ id, ...request })).join('\n'),
  });
}

export async function postLines(url: URL, token: string, requests: readonly object[]): Promise<readonly Line[]> {
  return linesOf(await openLines(url, token, requests));
}

/** Resolves with the responses in the order of the requests. */
export async function linesOf(response: Response): Promise<readonly Line[]> {
  const text = await response.text();
  if (!response.ok) throw new Error(`${response.status} ${text}`);
  const lines = text.split('\n').filter(Boolean).map(decodeLine) as Line[];
  return lines.sort((left, right) => left.id! - right.id!);
}

export function postWorker(url: URL, token: string, request: object): Promise<Response> {
  const headers = { authorization: `Bearer ${token}`, 'content-type': 'application/json' };
  return fetch(new URL(WORKER_PATH, url), { method: 'POST', headers, body: encodeLine(request) });
}
