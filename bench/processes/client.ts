// Sends REQUESTS requests at a steady rate over DURATION_MS, without waiting for earlier responses.
import { setTimeout as sleep } from 'node:timers/promises';
import { observe } from 'orrery/process';

const requests = Number(process.env['REQUESTS']);
const intervalMs = Number(process.env['DURATION_MS']) / requests;

async function order(index: number): Promise<boolean> {
  await sleep(index * intervalMs);
  const response = await fetch(`http://n${1 + (index % 3)}/items/${index % 12}/reservations`, {
    method: 'POST',
    headers: { 'content-type': 'application/json' },
    body: JSON.stringify({ count: 1 }),
  });
  await response.text();
  return response.ok;
}

const results = await Promise.all(Array.from({ length: requests }, (_, index) => order(index).catch(() => false)));
observe({ type: 'finished', succeeded: results.filter(Boolean).length });
