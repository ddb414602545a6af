import { readFileSync } from 'node:fs';
import { differences } from '../../support/values.mjs';
import { final, until } from '../../support/waiting.mjs';

export const at = (time) => Date.parse(`2026-12-01T${time}Z`);

/** Polls until `read` returns everything that `then` has. A read may be stale, so only a lasting difference fails. */
export const same = (what, then, read) =>
  until(what, async () => {
    const found = differences(then, await read());
    if (found.length > 0) throw new Error(`\n  ${found.slice(0, 10).join('\n  ')}`);
    return true;
  });
/** Requires that `now` has everything that `then` has. */
export function sameNow(what, then, now) {
  const found = differences(then, now);
  if (found.length > 0) throw final(`${what}:\n  ${found.slice(0, 10).join('\n  ')}`);
}

export const calls = (file) =>
  readFileSync(file, 'utf8')
    .trim()
    .split('\n')
    .map((line) => JSON.parse(line));

/** Finished work is not called again, interrupted work keeps its idempotency key, and fencing tokens keep rising. */
export function checkCalls({ hasFencingTokens = true } = {}) {
  const [before, after] = [calls('calls-before.jsonl'), calls('calls.jsonl')];
  const keysNow = new Set(after.map(({ key }) => key));
  const firstElement = before.find(({ name }) => name === 'element')?.key;
  const wasOpen = ({ name, key }) =>
    /^(gated|paging|second)/.test(name) || (name === 'element' && key !== firstElement);
  const highest = Math.max(...before.map(({ token }) => token));
  // Release 0.1.0 gave its functions no idempotency key.
  const keyed = before.filter(({ key }) => key !== undefined);
  sameNow(
    'the calls of the work',
    { doneAgain: [], withAnotherKey: [], withAnOldToken: [] },
    {
      doneAgain: keyed.filter((call) => !wasOpen(call) && keysNow.has(call.key)),
      withAnotherKey: keyed.filter(
        (call) => wasOpen(call) && !keysNow.has(call.key) && after.some(({ name }) => name === call.name),
      ),
      withAnOldToken: hasFencingTokens ? after.filter(({ token }) => !(token > highest)) : [],
    },
  );
}
