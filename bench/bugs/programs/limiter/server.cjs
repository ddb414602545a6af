const http = require('node:http');
const { RateLimiter } = require(process.env.PACKAGE);

const limiter = new RateLimiter(2, 'second');
http
  .createServer((request, response) => {
    limiter.removeTokens(1, () => response.end('ok'));
  })
  .listen(80);
