import { setTimeout as sleep } from 'node:timers/promises';
import { call, retry } from '../requests.js';

for (let count = 0; count < 8; count++) {
  await retry(() => call('GET', 'http://app/stock'));
  await sleep(300);
}
