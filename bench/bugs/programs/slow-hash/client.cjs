const { setTimeout: sleep } = require('node:timers/promises');
const { call } = require('../call.cjs');

async function main() {
  await Promise.all([0, 30].map((delayMs) => sleep(delayMs).then(() => call('POST', 'http://server/ada'))));
}

void main();
