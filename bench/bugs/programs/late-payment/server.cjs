const http = require('node:http');

const keys = new Set();
http
  .createServer((request, response) => {
    if (request.method === 'POST') keys.add(process.env.FIXED ? request.url : keys.size);
    response.end(String(keys.size));
  })
  .listen(80);
