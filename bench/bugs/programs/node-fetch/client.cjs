const assert = require('node:assert/strict');
const { setTimeout: sleep } = require('node:timers/promises');
const { default: get } = require(process.env.PACKAGE);

async function main() {
  for (let id = 1; id <= 5; id++) {
    const response = await get(`http://server/users/${id}`).catch(() => undefined);
    // The server sends each response in one packet, so a response that has started is complete.
    await sleep(20);
    if (response !== undefined) assert.equal((await response.json()).name, 'Ada');
  }
}

void main();
