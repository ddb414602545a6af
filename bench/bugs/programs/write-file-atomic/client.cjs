const assert = require('node:assert/strict');
const { call } = require('../call.cjs');

async function main() {
  await call('PUT', 'http://server/premium');
  assert.equal(await call('GET', 'http://server/'), 'premium');
}

void main();
