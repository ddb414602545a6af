const http = require('node:http');
const { createProxyServer } = require(process.env.PACKAGE);

const proxy = createProxyServer({ target: 'http://feed' });
http
  .createServer((request, response) => {
    proxy.web(request, response).catch(() => response.destroy());
  })
  .listen(80);
