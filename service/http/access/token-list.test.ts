import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import * as fc from 'fast-check';
import { afterAll, expect, it } from 'vitest';
import { FileFaultsError } from '../../parsing/yaml-text.js';
import { damagedValue } from '../../fuzz/damage.fixture.js';
import { ROLES } from '../../client/roles.js';
import { hashOf, readTokenList, writeTokenList, type ListedToken } from './token-list.js';

const folder = mkdtempSync(join(tmpdir(), 'orrery-tokens-'));
afterAll(() => rmSync(folder, { recursive: true, force: true }));

const ANN = { name: 'ann', role: 'reader', namespace: 'shop', sha256: hashOf('ann'), created: '2026-01-01T00:00:00Z' };
const LIST = { version: 1, tokens: [ANN, { ...ANN, name: 'bob', expires: '2027-01-01T00:00:00Z' }] };
const TEXT = JSON.stringify(LIST, null, 2);

const fileName = fc.constantFrom('tokens.json', 'tokens');

/** Returns the parsed tokens or the validation errors. Any other error fails the test. */
function outcomeOf(name: string, text: string): readonly ListedToken[] | FileFaultsError {
  writeFileSync(join(folder, name), text);
  try {
    return readTokenList(join(folder, name));
  } catch (error) {
    if (error instanceof FileFaultsError) return error;
    throw error;
  }
}

it('a token list is read as written', async () => {
  const name = fc.stringMatching(/^[a-z][a-z\d]{0,20}$/);
  const time = fc.integer({ min: 0, max: 4e12 }).map((ms) => new Date(ms).toISOString());
  const token = fc.record(
    { name, role: fc.constantFrom(...ROLES), namespace: name, sha256: name.map(hashOf), created: time, expires: time },
    { requiredKeys: ['name', 'role', 'sha256', 'created'] },
  );
  await fc.assert(
    fc.property(fileName, fc.array(token), (name, tokens) => {
      writeTokenList(join(folder, name), tokens);
      expect(readTokenList(join(folder, name))).toEqual(tokens);
    }),
    // Use few test cases, because each one syncs the disk.
    { numRuns: 15 },
  );
});

it('a corrupted list grants exactly what it contains, or is rejected with a position', async () => {
  const changed = damagedValue(LIST).map((list) => JSON.stringify(list));
  const cutOff = fc.nat(TEXT.length).map((length) => TEXT.slice(0, length));
  await fc.assert(
    fc.property(fileName, fc.oneof({ weight: 3, arbitrary: changed }, cutOff), (name, text) => {
      const outcome = outcomeOf(name, text);
      if (outcome instanceof FileFaultsError) expect(outcome.message).toMatch(/tokens(\.json)?:\d+:\d+: \S/);
      else expect({ version: 1, tokens: outcome }).toEqual(JSON.parse(text));
    }),
  );
});

it('never reveals a token that was pasted into the list or replaces it', async () => {
  const token = fc
    .uint8Array({ minLength: 32, maxLength: 32 })
    .map((bytes) => Buffer.from(bytes))
    .chain((bytes) => fc.constantFrom(`orrery_${bytes.toString('base64url')}`, bytes.toString('hex')));
  const dressed = fc.constantFrom('$', '"$"', '"$": 1,', '"$": ,', '!$ ', '*$ ');
  const pasted = fc.nat(TEXT.length).map((at) => [TEXT.slice(0, at), TEXT.slice(at)]);
  const around = fc.oneof({ weight: 3, arbitrary: pasted }, fc.constant(['', '\n']));
  await fc.assert(
    fc.property(fileName, token, dressed, around, (name, token, dress, around) => {
      const outcome = outcomeOf(name, around.join(dress.replace('$', token)));
      fc.pre(outcome instanceof FileFaultsError);
      expect(outcome.message).not.toContain(token.slice(0, 20));
    }),
    { numRuns: 60 },
  );
});
