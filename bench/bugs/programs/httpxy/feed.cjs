const assert = require('node:assert/strict');
const http = require('node:http');

http
  .createServer((request, response) => {
    const first = setTimeout(() => response.write('price 1\n'), 50);
    const next = setInterval(() => response.write('price 2\n'), 60_000);
    const limit = setTimeout(() => assert.fail('a subscription is still open'), 600_000);
    response.on('close', () => [first, next, limit].forEach(clearTimeout));
  })
  .listen(80);
