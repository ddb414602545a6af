import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { afterEach, beforeEach, expect, it, onTestFinished, vi } from 'vitest';
import { singleNodeConfig, type NodeConfig } from '../../config/config.js';
import { warnOfIgnoredHttpSettings } from './http-settings.js';
import { WorkingNode } from '../../../tasks/working-node.fixture.js';

type Executors = NodeConfig['executors'];

beforeEach(() => {
  for (const name of Object.keys(process.env)) if (/_proxy$/i.test(name)) vi.stubEnv(name, undefined);
});
afterEach(() => void vi.unstubAllEnvs());

function warningsOf(http: Partial<Executors['http']>, others: Partial<Executors> = {}): readonly object[] {
  const { executors } = singleNodeConfig('data', 1);
  const warnings: object[] = [];
  warnOfIgnoredHttpSettings({ ...executors, ...others, http: { ...executors.http, ...http } }, (_, message, fields) => {
    warnings.push({ message, ...fields });
  });
  return warnings;
}

it.each(['HTTP_PROXY', 'https_proxy'])('warns that %s is ignored, without its value', (name) => {
  expect(warningsOf({ allow: ['*'] })).toEqual([]);
  vi.stubEnv(name, 'http://me:secret@proxy');
  const warnings = [
    ...warningsOf({ allow: ['*'] }),
    ...warningsOf({}, { grpc: { allow: ['*'], protos: [], tls: {} } }),
  ];
  expect(warnings).toMatchObject([1, 2].map(() => ({ message: 'proxy-ignored', variables: name })));
  expect(JSON.stringify(warnings)).not.toContain('secret');
  const quiet = [{}, { allow: ['*'], useEnvProxy: true }, { allow: ['*'], useEnvProxy: false }];
  expect(quiet.flatMap((http) => warningsOf(http))).toEqual([]);
});

it.each([
  [{ useEnvProxy: true }, 'proxy'],
  [{}, 'server'],
])('a node with %j sends its request to the %s', async (setting, output) => {
  const [server, proxy] = await Promise.all(
    ['server', 'proxy'].map(async (name) => {
      const listener = createServer((_, response) => response.end(name));
      onTestFinished(() => void listener.close());
      await new Promise<void>((resolve) => listener.listen(0, '127.0.0.1', resolve));
      return `http://127.0.0.1:${(listener.address() as AddressInfo).port}`;
    }),
  );
  vi.stubEnv('HTTP_PROXY', proxy);
  const node = new WorkingNode();
  await node.start({ executors: { http: { allow: [server], ...setting } } });
  onTestFinished(() => node.remove());
  expect((await node.run({ run: { http: server } })).result).toEqual({ status: 200, output });
});
