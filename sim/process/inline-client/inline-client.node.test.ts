import { spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { expect, test } from 'vitest';
import { writeProject } from '../simulate.fixture.js';
import { serversScenario, type ServersDefinition } from './servers-scenario.js';

const PROJECT = {
  'server.cjs': `let count = 0; require('http').createServer((_, response) => response.end(String(++count))).listen(80);`,
  'count.test.ts': `import { setTimeout as sleep } from 'node:timers/promises';
    import { simulateServers } from 'orrery/vitest';
    import { describe, expect, vi } from 'vitest';
    const next = async (): Promise<number> => (await fetch('http://api')).json();
    let calls = 0;
    describe.each([1, 2])('%i replicas', (replicas) => {
      simulateServers('counts', {
        servers: { api: { module: './server.cjs', replicas } },
        seeds: 8,
        shrinkRuns: 3,
        async client() {
          await sleep(60_000);
          await expect(Promise.resolve({ calls: ++calls })).resolves.toEqual(expect.objectContaining({ calls: 1 }));
          expect((await Promise.all([next(), next()])).sort()).toEqual([1, 2]);
        },
      });
    });
    simulateServers('waits', { servers: {}, shrinkRuns: 0, client: () => vi.waitFor(() => expect(1).toBe(2)) });
    simulateServers('is stuck', { servers: {}, shrinkRuns: 0, client: async () => { await new Promise(() => {}); } });`,
};

test('an inline client uses its file and expect, reaches both replicas, and is replayed by the command line', () => {
  const cwd = writeProject(PROJECT);
  const run = (program: string, ...args: string[]): string =>
    spawnSync(process.execPath, [resolve(program), ...args], { cwd, env: {}, encoding: 'utf8', timeout: 300_000 })
      .stdout;
  run('node_modules/vitest/vitest.mjs', 'run', '--reporter=json', '--outputFile=report.json');
  const report = JSON.parse(readFileSync(join(cwd, 'report.json'), 'utf8'));
  const [one, two, waits, stuck] = report.testResults[0].assertionResults.map(({ failureMessages }) =>
    failureMessages.join(),
  );
  expect(one).toBe('');
  expect(two).toMatch(/count\.test\.ts:14: AssertionError: expected \[ 1, 1 \][^]*api-2 receives from client: GET/);
  expect(two).toMatch(/- Expected\n +\+ Received\n[^]*- +2,\n +\+ +1,/);
  expect(waits).toContain('vi.waitFor() is not available');
  expect(stuck).toContain('the await at count.test.ts:19 can never finish');
  const replayed = run('dist/cli/main.js', 'replay', /artifact: (\S+)/.exec(two)![1]!);
  expect(replayed).toMatch(/expected \[ 1, 1 \][^]*reproduces/);
  expect(replayed).toContain(`counts, ${/seed \d+/.exec(two)![0]}`);
  expect(two + replayed).not.toContain('0 requests');
});

test.each([
  [{ api: './missing.js' }, /servers\.api: .*missing\.js does not exist/],
  [{ api: { module: './server.cjs', replicas: 0 } }, /servers\.api\.replicas: expected an integer/],
  [{ api: { replicas: 2 } }, /servers\.api\.module/],
  [{ client: './server.cjs' }, /the client has this host name/],
])('the servers %j are rejected', (servers, message) => {
  const place = { file: join(writeProject(PROJECT), 'count.test.ts'), test: 'counts', index: 0 };
  expect(() => serversScenario(place, { servers, client() {} } as ServersDefinition)).toThrow(message);
});
