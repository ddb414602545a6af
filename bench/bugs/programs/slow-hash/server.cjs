const assert = require('node:assert/strict');
const http = require('node:http');
const { scrypt } = require('node:crypto');

const users = [];
http
  .createServer(({ url }, response) => {
    if (users.includes(url)) return void response.end('taken');
    scrypt('password', 'salt', 32, { N: 16 }, () => {
      if (!process.env.FIXED || !users.includes(url)) users.push(url);
      assert.equal(users.length, 1, 'signed up twice');
      response.end('ok');
    });
  })
  .listen(80);
