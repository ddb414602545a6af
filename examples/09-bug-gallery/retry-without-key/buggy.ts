import { setTimeout as sleep } from 'node:timers/promises';
import { call, retry } from '../requests.js';

for (let order = 1; order <= 10; order++) {
  // Bug: a request that timed out may have succeeded, and then the retry charges the card again.
  await retry(() => call('POST', `http://payments/charges/${order}`));
  await sleep(250);
}
