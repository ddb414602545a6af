import { EventEmitter } from 'node:events';
import { AxiosError, AxiosHeaders } from 'axios';
import { expect, test } from 'vitest';
import { recordError, restoreError } from './recorded-values.js';

const replayed = (fields: object) => ({ ...restoreError(recordError(Object.assign(new Error('no'), fields)), 'a') });

test('an error of axios keeps its response, and nothing that the request authenticates with', () => {
  const headers = new AxiosHeaders({ 'Shop-Pass': 'SECRET' });
  const config = { method: 'post', url: 'https://u:SECRET@bank.invalid/pay?k=SECRET', headers, data: 'SECRET' };
  const request = Object.assign(new EventEmitter(), { method: 'POST', _header: 'Shop-Pass: SECRET' });
  const data = { errors: [{ source: { field: 'card' } }] };
  const received = new AxiosHeaders({ 'retry-after': '3', 'set-cookie': 'SECRET' });
  const response = { status: 402, statusText: '', data, headers: received, config, request };
  const error = new AxiosError('declined', 'E', config, request, response);
  expect(JSON.stringify([recordError(error), replayed({ wrapped: error })])).not.toContain('SECRET');
  expect({ ...restoreError(recordError(error), 'a') }).toMatchObject({
    response: { status: 402, data, headers: { 'retry-after': '3' }, config: { url: 'https://bank.invalid/pay' } },
  });
});

test.each([
  [{ data: 'x'.repeat(1e6), status: 500 }, { status: 500 }],
  [{ data: Array.from({ length: 1_000 }, () => ({ a: 1, b: 2 })), status: 500 }, { status: 500 }],
  [new Response('', { status: 404 }), { status: 404, statusText: '', ok: false }],
  [
    Object.assign(new EventEmitter(), { statusCode: 409, body: 'taken', password: 'p' }),
    { statusCode: 409, body: 'taken' },
  ],
  [
    { at: new Date(1), ids: new Set([1n]), retry() {}, none: {} },
    { at: new Date(1), ids: new Set([1n]), none: {} },
  ],
])('a part that cannot be stored does not take its siblings with it (%#)', (response, kept) => {
  expect(replayed({ response }).response).toEqual(kept);
});

class Client {
  readonly settings = { host: 'db', password: 'SECRET', apiKey: 'SECRET', accessToken: 'SECRET' };
  readonly close = (): void => undefined;
}

test.each([
  { client: new Client() },
  { meta: { params: { method: 'GET', headers: { 'shop-pass': 'SECRET' }, querystring: 'SECRET' } } },
  { requestHeaders: { 'PRIVATE-TOKEN': 'SECRET', apikey: 'SECRET' } },
  { headers: new Map([['authorization', 'SECRET']]) },
])('a credential is left out wherever a client puts it (%#)', (fields) => {
  expect(JSON.stringify(recordError(Object.assign(new Error('no'), fields)))).not.toContain('SECRET');
});

test("an application's own fields stay, even if they are named like a request or a credential", () => {
  const data = { request: { method: 'card', amount: 5 }, errors: { password: 'too short' }, pageToken: 'p2' };
  const response = Object.assign(new EventEmitter(), { status: 400, data });
  expect(replayed({ ...data, response })).toMatchObject({ ...data, response: { data } });
});

test('the search ends in a graph whose paths multiply', () => {
  const nodes = Array.from({ length: 50 }, () => ({}));
  for (const node of nodes) Object.assign(node, nodes);
  expect(replayed({ graph: nodes[0], code: 7 })).toMatchObject({ code: 7 });
});

const SIGNED = 'https://u:SECRET@bank.invalid/pay?k=SECRET#SECRET';

test.each([
  { url: SIGNED },
  { url: new URL(SIGNED) },
  { path: '/pay?k=SECRET' },
  { uri: { href: SIGNED, protocol: 'https:', query: 'k=SECRET' } },
  { response: { status: 302, url: SIGNED, headers: new Map([['location', SIGNED]]) } },
  { tried: [SIGNED], seen: new Set([SIGNED]), failures: new Map([[SIGNED, 1]]) },
  { target: { toJSON: () => SIGNED } },
  { database: 'postgres://u:SECRET@db/pay' },
  { message: `request to ${SIGNED} failed`, stack: `Error: ${SIGNED}`, cause: new Error(SIGNED) },
])('a URL loses its credentials and query wherever it is (%#)', (fields) => {
  const stored = JSON.stringify(recordError(Object.assign(new Error('no'), fields)));
  expect(stored).toContain('/pay');
  expect(stored).not.toContain('SECRET');
});

test("a link in a response's body keeps its query, and other strings stay whole", () => {
  const fields = { response: { status: 402, data: { next: 'https://bank.invalid/confirm?id=7' } }, hint: 'a@b? #1' };
  expect(replayed(fields)).toMatchObject(fields);
});
