const http = require('node:http');
const fs = require('node:fs');
const writeFile = require(process.env.PACKAGE);

http
  .createServer(async (request, response) => {
    if (request.method === 'PUT') await writeFile('/tmp/plan', request.url.slice(1));
    response.end(fs.existsSync('/tmp/plan') ? fs.readFileSync('/tmp/plan') : 'free');
  })
  .listen(80);
