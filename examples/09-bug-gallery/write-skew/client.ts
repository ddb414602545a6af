import assert from 'node:assert';
import { setTimeout as sleep } from 'node:timers/promises';
import { call, retry } from '../requests.js';

async function leave(doctor: string): Promise<boolean> {
  await sleep(Math.random() * 50);
  return retry(() => call<boolean>('POST', `http://app/leave/${doctor}`));
}

const haveLeft = await Promise.all(['ann', 'bob'].map(leave));
assert.ok(haveLeft.includes(false), 'no doctor is on call');
