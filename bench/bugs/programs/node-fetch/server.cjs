const http = require('node:http');

http
  .createServer((request, response) => {
    response.writeHead(200, { connection: 'close' });
    response.end(JSON.stringify({ id: request.url.slice(7), name: 'Ada' }));
  })
  .listen(80);
