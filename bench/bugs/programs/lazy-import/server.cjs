const http = require('node:http');

let pool;
const connect = async () => (await import('./driver.mjs')).createPool();
http
  .createServer(async (request, response) => {
    pool ??= process.env.FIXED ? connect() : await connect();
    await pool;
    response.end();
  })
  .listen(80);
