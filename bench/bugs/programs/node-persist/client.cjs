const { call } = require('../call.cjs');

async function main() {
  await Promise.all([call('PUT', 'http://server/pen'), call('GET', 'http://server/')]);
}

void main();
