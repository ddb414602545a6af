import { setTimeout as sleep } from 'node:timers/promises';
import { call, retry } from '../requests.js';

async function issueInvoice(): Promise<void> {
  const token = await call('POST', 'http://locks/lock');
  // Fix: once the ledger has seen the next holder's token, it rejects this one.
  const fence = { 'Fencing-Token': String(token) };
  const last = await call('GET', 'http://ledger/last', fence);
  await sleep(100); // Renders the invoice.
  await call('POST', `http://ledger/invoices/${last + 1}`, fence);
  await call('DELETE', `http://locks/lock/${token}`);
}

for (let count = 0; count < 4; count++) {
  await retry(issueInvoice);
  await sleep(400);
}
