import { connect } from 'node:net';
import { json } from 'node:stream/consumers';
import { retry } from '../requests.js';

function requestReport(): Promise<unknown> {
  // Fix: the timeout turns silence into an error, and the caller retries.
  return json(connect({ host: 'reports', port: 7000, signal: AbortSignal.timeout(1000) }));
}

for (let count = 0; count < 10; count++) console.log(await retry(requestReport));
