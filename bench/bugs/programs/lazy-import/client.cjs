const { setTimeout: sleep } = require('node:timers/promises');
const { call } = require('../call.cjs');

async function main() {
  await Promise.all([0, 10].map((delayMs) => sleep(delayMs).then(() => call('GET', 'http://server/'))));
}

void main();
