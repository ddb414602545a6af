import { symlinkSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join, resolve } from 'node:path';
import { expect, test } from 'vitest';
import { decodeMessage, encodeMessage } from '../../service/executors/grpc/message-codec.js';
import { serversScenario } from '../../dist/sim/process/inline-client/servers-scenario.js';
import { simulate, writeProject } from '../../dist/sim/process/simulate.fixture.js';
import { hasPackages } from '../../test-support/installed-packages.fixture.js';

const PROGRAMS = resolve('checks/older-peers/programs');
const isInstalled = hasPackages(PROGRAMS);

test.runIf(isInstalled)('64-bit map keys of every length survive protobufjs 7', () => {
  const protobuf = createRequire(`${PROGRAMS}/`)('protobufjs');
  const { root } = protobuf.parse('syntax = "proto3"; message Stock { map<int64, string> names = 1; }');
  const type = root.resolveAll().lookupType('Stock');
  const keys = Array.from({ length: 19 }, (_, index) => '1'.repeat(index + 1)).flatMap((key) => [key, `-${key}`]);
  const message = { names: Object.fromEntries(keys.map((key) => [key, key])) };
  expect(decodeMessage(protobuf, type, encodeMessage(type, message))).toEqual(message);
});

async function violationOf(client: string): Promise<string | undefined> {
  const folder = writeProject({
    'client.test.ts': `import { simulateServers } from 'orrery/vitest';
      import { assert, expect } from 'vitest';
      simulateServers('asserts', { servers: {}, async client() { ${client} } });`,
  });
  symlinkSync(join(PROGRAMS, 'node_modules'), join(folder, 'node_modules'));
  const place = { file: join(folder, 'client.test.ts'), test: 'asserts', index: 0 };
  return (await simulate(serversScenario(place, { servers: {}, faults: 'none', client() {} }))).violation;
}

test.runIf(isInstalled)('an inline client has the matchers of vitest 4', async () => {
  const client = `await expect(Promise.resolve({ a: 1 })).resolves.toEqual(expect.objectContaining({ a: 1 }));
    await expect(Promise.reject(new Error('no'))).rejects.toThrow('no');
    expect.extend({ toBeEven: (n) => ({ pass: n % 2 === 0, message: () => 'odd' }) });
    expect(2).toBeEven();
    assert.isTrue(true);
    expect([1]).toEqual([expect.toBeOneOf([1, 2])]);
    const one = expect(1);
    assert.isFalse('matchSnapshot' in one, 'the matchers of vitest 5 were loaded from a parent folder');
    one.toBe(1);`;
  expect(await violationOf(client)).toBeUndefined();
});

test.runIf(isInstalled).each([
  ['expect([201]).toContain(409)', /client\.test\.ts:3: AssertionError: expected \[ 201 \] to include 409/],
  ['expect(new Promise((done) => setTimeout(done, 9, 1))).resolves.toBe(2)', /expected 1 to be 2/],
  ['expect(1).toMatchSnapshot()', /toMatchSnapshot/],
  ['expect.soft(1).toBe(2)', /expect\.soft\(\) is not available/],
])('%s fails the run', async (client, message) => {
  expect(await violationOf(client)).toMatch(message);
});
