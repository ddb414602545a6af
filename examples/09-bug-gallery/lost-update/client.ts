import assert from 'node:assert';
import { setTimeout as sleep } from 'node:timers/promises';
import { call, retry } from '../requests.js';

async function like(): Promise<void> {
  await sleep(Math.random() * 3000);
  await retry(() => call('POST', 'http://app/likes'));
}

await Promise.all(Array.from({ length: 6 }, like));
const likes = await retry(() => call('GET', 'http://database/likes'));
assert.ok(likes >= 6, `6 likes were acknowledged, but the database has ${likes}`);
