import { expect, test } from 'vitest';
import { quotedAwait } from './pending-awaits.js';

test.each([
  ['await Promise.all(pending);', 'await Promise.all(pending);'],
  ['for (let revision = 0; ; await sleep(400)) {', 'await sleep(400)'],
  ['for await (const job of jobs) {', 'for await (const job of jobs)'],
  ['const reply = await fetch(url, {', 'await fetch(url, {…'],
])('a wait at `%s` is quoted as `%s`', (line, quoted) => {
  expect(quotedAwait(line)).toBe(quoted);
});
