const http = require('node:http');

http.createServer((request, response) => response.end('token')).listen(80);
