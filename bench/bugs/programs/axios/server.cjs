const http = require('node:http');

http
  .createServer((request, response) => {
    response.writeHead(200).write('first page,');
    setTimeout(() => response.end('second page'), 10);
  })
  .listen(80);
