import { setTimeout as sleep } from 'node:timers/promises';
import { call, retry } from '../requests.js';

async function issueInvoice(): Promise<void> {
  const token = await call('POST', 'http://locks/lock');
  // Bug: if this process pauses, its lock expires and another worker issues the same number.
  const last = await call('GET', 'http://ledger/last');
  await sleep(100); // Renders the invoice.
  await call('POST', `http://ledger/invoices/${last + 1}`);
  await call('DELETE', `http://locks/lock/${token}`);
}

for (let count = 0; count < 4; count++) {
  await retry(issueInvoice);
  await sleep(400);
}
