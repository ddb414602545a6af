const http = require('node:http');

const request = http.get('http://server/prices', { signal: AbortSignal.timeout(5000) }, (response) => {
  response.once('data', () => request.destroy());
});
request.on('error', () => {});
