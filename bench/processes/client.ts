// Sends REQUESTS requests at a steady rate over DURATION_MS, without waiting for earlier responses.
import { once } from 'node:events';
import { request, type IncomingMessage } from 'node:http';
import { text } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import { observe } from 'orrery/process';
import type { ClientKind } from './shop.js';

const requests = Number(process.env['REQUESTS']);
const intervalMs = Number(process.env['DURATION_MS']) / requests;

const HEADERS = { 'content-type': 'application/json' };

/** Each function posts a body, reads the whole response and returns its status. */
const POSTS: Record<ClientKind, (url: string, body: string) => Promise<number | undefined>> = {
  async fetch(url, body) {
    const response = await fetch(url, { method: 'POST', headers: HEADERS, body });
    await response.text();
    return response.status;
  },
  async http(url, body) {
    const sent = request(url, { method: 'POST', headers: HEADERS }).end(body);
    const [response] = (await once(sent, 'response')) as [IncomingMessage];
    await text(response);
    return response.statusCode;
  },
};
const post = POSTS[process.env['CLIENT'] as ClientKind];

async function order(index: number): Promise<boolean> {
  await sleep(index * intervalMs);
  const url = `http://n${1 + (index % 3)}/items/${index % 12}/reservations`;
  return (await post(url, JSON.stringify({ count: 1 }))) === 201;
}

const results = await Promise.all(Array.from({ length: requests }, (_, index) => order(index).catch(() => false)));
observe({ type: 'finished', succeeded: results.filter(Boolean).length });
