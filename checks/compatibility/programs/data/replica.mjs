// Tells who it is over HTTP, and over HTTP/2 what a thread has computed.
import { randomUUID } from 'node:crypto';
import { createServer } from 'node:http';
import http2 from 'node:http2';
import { Worker } from 'node:worker_threads';
import greeting from 'native-addon';

const id = randomUUID();
createServer((_request, response) =>
  response.setHeader('connection', 'close').end(JSON.stringify({ id, greeting, hour: new Date(0).getHours() })),
).listen(80);
http2
  .createServer((_request, response) =>
    new Worker(new URL('./thread.mjs', import.meta.url), { workerData: 21 }).on('message', (n) => response.end(`${n}`)),
  )
  .listen(81);
