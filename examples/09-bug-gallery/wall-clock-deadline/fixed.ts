import { setTimeout as sleep } from 'node:timers/promises';
import { call, retry } from '../requests.js';

// Fix: performance.now() is monotonic.
const deadlineMs = performance.now() + 60_000;
while ((await retry(() => call('GET', 'http://exports/progress'))) < 100) {
  if (performance.now() > deadlineMs) throw new Error('the export took more than a minute');
  await sleep(300);
}
