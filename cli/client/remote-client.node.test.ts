import { once } from 'node:events';
import { createServer, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { expect, it, onTestFinished } from 'vitest';
import { clusterOf } from '../../tasks/remote/settings.js';
import { RemoteClient } from './remote-client.js';

type Responder = (response: ServerResponse) => void;

const MEMBER = { 'orrery-member': '1' };
const later: Responder = (response) => response.writeHead(429, { 'retry-after': '0' }).end('too many');
const done: Responder = (response) => response.end('{ "ok": true, "result": { "type": "cancelled" } }');

/** Sends a cancel request to a server that returns these responses in order. */
async function cancel(...responses: Responder[]): Promise<unknown> {
  const server = createServer((_, response) => responses.shift()?.(response));
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const url = new URL(`http://127.0.0.1:${(server.address() as AddressInfo).port}`);
  const client = new RemoteClient({ cluster: clusterOf({ url }), ca: undefined });
  onTestFinished(() => {
    client.close();
    server.close();
  });
  return client.ask({ verb: 'cancel', executionId: 'a=s' });
}

it('retries a write if the node sends retry-after', async () => {
  expect(await cancel(later, later, done)).toEqual({ type: 'cancelled' });
});

it.each<[string, Responder, boolean]>([
  ['a refusal', (response) => response.writeHead(403, MEMBER).end('no'), false],
  ['the page of a proxy', (response) => response.writeHead(403, { 'retry-after': '0' }).end('no'), true],
  ['the JSON of a gateway', (response) => response.end('{ "ok": false }'), true],
  ['a lost connection', (response) => response.destroy(), true],
  ['the failure of a proxy', (response) => response.writeHead(504).end('too late'), true],
])('does not retry after %s, and reports whether the write may have happened', async (_, reply, mayHaveHappened) => {
  await expect(cancel(reply, done)).rejects.toMatchObject({ mayHaveHappened });
});
