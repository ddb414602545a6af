import assert from 'node:assert';
import { setTimeout as sleep } from 'node:timers/promises';
import { call, retry } from '../requests.js';

const read = () => retry(() => call('GET', 'http://app/page'));
const edit = () => retry(() => call('POST', 'http://app/page'));

const [, written] = await Promise.all([read(), sleep(Math.random() * 30).then(edit)]);
const version = await read();
assert.ok(version >= written, `version ${written} was written, but a later read returned ${version}`);
