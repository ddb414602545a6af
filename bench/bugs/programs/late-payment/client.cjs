const assert = require('node:assert/strict');
const { setTimeout: sleep } = require('node:timers/promises');
const { call } = require('../call.cjs');

async function main() {
  for (let count = 0; count < 40; count++) {
    await call('GET', 'http://server/health');
    await sleep(500);
  }
  assert.equal(await call('POST', 'http://server/charges?key=1'), '1', 'charged twice');
}

void main();
