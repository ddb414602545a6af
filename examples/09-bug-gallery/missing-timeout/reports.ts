// A server that sends a report to each connection. A report takes 300 ms.
import { createServer } from 'node:net';

createServer((socket) => {
  socket.on('error', console.error);
  setTimeout(() => socket.end(JSON.stringify({ visitors: 42 })), 300);
}).listen(7000);
