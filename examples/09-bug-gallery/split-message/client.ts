import assert from 'node:assert';
import { connect } from 'node:net';
import { text } from 'node:stream/consumers';
import { retry } from '../requests.js';

for (const id of [1, 2, 3]) {
  const reply = await retry(async () => {
    const socket = connect({ host: 'app', port: 7000, signal: AbortSignal.timeout(1000) });
    const received = await text(socket.end(`${JSON.stringify({ id, celsius: 21.5 })}\n`));
    if (!received.endsWith('\n')) throw new Error('the connection closed early');
    return received;
  });
  assert.equal(reply, `${id}\n`);
}
