import { createServer } from 'node:net';

createServer((socket) => {
  socket.setEncoding('utf8').on('error', console.error);
  let unfinished = '';
  socket.on('data', (chunk: string) => {
    // Fix: a message ends at a newline. The text after the last newline waits for the next chunk.
    const lines = (unfinished + chunk).split('\n');
    unfinished = lines.pop()!;
    for (const line of lines) socket.write(`${JSON.parse(line).id}\n`);
  });
}).listen(7000);
