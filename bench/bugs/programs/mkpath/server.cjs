const http = require('node:http');
const mkpath = require(process.env.PACKAGE);

http
  .createServer((request, response) => {
    mkpath(`/tmp/uploads${request.url}`, (error) => response.end(error ? error.message : 'ok'));
  })
  .listen(80);
