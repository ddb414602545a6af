import { setTimeout as sleep } from 'node:timers/promises';
import { call, retry } from '../requests.js';

for (let order = 1; order <= 10; order++) {
  // Fix: every attempt sends the same key, so the payment service recognises a retry.
  await retry(() => call('POST', `http://payments/charges/${order}`, { 'Idempotency-Key': `order-${order}` }));
  await sleep(250);
}
