const { call } = require('../call.cjs');

async function main() {
  await call('PUT', 'http://server/dark');
}

void main();
