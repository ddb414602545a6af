import assert from 'node:assert';
import { setTimeout as sleep } from 'node:timers/promises';
import { call, retry } from '../requests.js';

async function book(guest: string): Promise<string> {
  await sleep(Math.random() * 50);
  return retry(() => call<string>('POST', `http://app/rooms/12/${guest}`));
}

const holders = new Set(await Promise.all(['ann', 'bob'].map(book)));
assert.ok(holders.size === 1, `room 12 was booked by ${[...holders].join(' and ')}`);
