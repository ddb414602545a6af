import assert from 'node:assert';
import { setTimeout as sleep } from 'node:timers/promises';
import { call, retry } from '../requests.js';

const ids = Array.from({ length: 15 }, (_, index) => `order-${index}`);
for (const id of ids) {
  await retry(() => call('PUT', `http://app/orders/${id}`));
  await sleep(100);
}
const stored = await retry(() => call<string[]>('GET', 'http://app/orders'));
for (const id of ids) assert.ok(stored.includes(id), `${id} was acknowledged, and then lost`);
