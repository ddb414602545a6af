const { call } = require('../call.cjs');

async function main() {
  for (let count = 0; count < 4; count++) await call('GET', 'http://server/quote');
}

void main();
