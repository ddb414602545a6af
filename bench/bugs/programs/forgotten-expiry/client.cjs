const { call } = require('../call.cjs');

async function main() {
  await call('POST', 'http://server/reserve');
  await call('POST', 'http://server/pay');
}

void main();
