const http = require('node:http');
const { create } = require(process.env.PACKAGE);

async function main() {
  const storage = create({ dir: '/tmp/storage', expiredInterval: 0 });
  await storage.init();
  await storage.setItem('cart', 'empty');
  http
    .createServer(async (request, response) => {
      if (request.method === 'PUT') await storage.setItem('cart', request.url.slice(1));
      response.end(await storage.getItem('cart'));
    })
    .listen(80);
}

void main();
