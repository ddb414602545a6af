const http = require('node:http');

http
  .createServer((request, response) => {
    response.writeHead(200, { 'content-type': 'text/event-stream' });
    const timer = setInterval(() => response.write('data: Grüße aus Köln\n\n'), 100);
    response.on('close', () => clearInterval(timer));
  })
  .listen(80);
