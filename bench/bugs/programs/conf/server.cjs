const assert = require('node:assert/strict');
const http = require('node:http');
const fs = require('node:fs');
const Conf = require(process.env.PACKAGE);

const isInstalled = fs.existsSync('/tmp/app/config.json');
const config = new Conf({ cwd: '/tmp/app', projectName: 'app', defaults: isInstalled ? {} : { licence: 'A-17' } });
assert.equal(config.get('licence'), 'A-17');
http
  .createServer((request, response) => {
    config.set('theme', request.url.slice(1));
    response.end();
  })
  .listen(80);
