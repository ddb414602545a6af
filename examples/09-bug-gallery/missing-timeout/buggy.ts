import { connect } from 'node:net';
import { json } from 'node:stream/consumers';
import { retry } from '../requests.js';

function requestReport(): Promise<unknown> {
  // Bug: a server that loses power does not close its connections, so this can wait forever.
  return json(connect({ host: 'reports', port: 7000 }));
}

for (let count = 0; count < 10; count++) console.log(await retry(requestReport));
