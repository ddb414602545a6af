import assert from 'node:assert';
import { setTimeout as sleep } from 'node:timers/promises';
import { call, retry } from '../requests.js';

for (let page = 1; page <= 4; page++) {
  const read = () => retry(() => call('GET', `http://app/page-${page}`));
  const write = () => retry(() => call('POST', `http://app/page-${page}`));
  const [, written] = await Promise.all([read(), write()]);
  const seen = await read();
  assert.ok(seen >= written, `version ${written} was written, but a later read returned version ${seen}`);
  await sleep(500);
}
