const assert = require('node:assert/strict');
const http = require('node:http');

let expiry;
let isPaid = false;
http
  .createServer(({ url }, response) => {
    if (url === '/pay' || process.env.FIXED) clearTimeout(expiry);
    if (url === '/pay') isPaid = true;
    else if (!isPaid) expiry = setTimeout(() => assert.ok(!isPaid, 'a paid seat was released'), 15 * 60_000);
    response.end();
  })
  .listen(80);
