const assert = require('node:assert/strict');
const { call } = require('../call.cjs');

async function main() {
  const results = await Promise.all(['ada', 'bob'].map((user) => call('PUT', `http://server/${user}`)));
  assert.deepEqual(results, ['ok', 'ok']);
}

void main();
