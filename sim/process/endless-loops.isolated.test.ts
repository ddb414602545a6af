// Stopping a loop of promises replaces `Promise.prototype.then`. V8 then uses slower promises for the rest of the process.
import { expect, test } from 'vitest';
import { simulateProgram } from './simulate.fixture.js';

test.each([
  'for (;;) await null;',
  'const again = () => Promise.resolve().then(again); again();',
  'const again = () => process.nextTick(again); again();',
  'for await (const _ of (async function* () { for (;;) yield; })());',
  'for (;;) try { while (true); } catch {}',
])('the endless loop %j is stopped', async (program) => {
  expect((await simulateProgram(`\n${program}`)).violation).toMatch(
    /^process-endless-loop: n1: endless loop at \S+main.mjs:2: /,
  );
  expect(await Promise.resolve(1).then((one) => one + 1)).toBe(2);
});
