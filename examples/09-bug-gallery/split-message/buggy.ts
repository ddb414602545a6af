import { createServer } from 'node:net';

createServer((socket) => {
  socket.setEncoding('utf8').on('error', console.error);
  socket.on('data', (chunk: string) => {
    // Bug: TCP is a stream of bytes. A chunk can hold a part of a message, or several messages.
    socket.write(`${JSON.parse(chunk).id}\n`);
  });
}).listen(7000);
