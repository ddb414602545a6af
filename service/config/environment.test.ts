import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { afterEach, expect, it, onTestFinished, vi } from 'vitest';
import { configSchema, readConfig } from './config.js';
import { EnvironmentSettings } from './environment.js';

const REQUIRED = { NODE: 'n2', CLUSTER: '007', PEERS: 'n1=127.0.0.1:1, n2=[::1]:2', DATA_DIRECTORY: 'data/{node}' };
afterEach(() => void vi.unstubAllEnvs());

function read(variables: Record<string, string>) {
  for (const [name, value] of Object.entries({ ...REQUIRED, ...variables })) vi.stubEnv(`ORRERY_${name}`, value);
  return readConfig('env:');
}

it('reads each kind of setting, and a secret from a file', () => {
  const folder = mkdtempSync(join(tmpdir(), 'orrery-secret-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  writeFileSync(join(folder, 'url'), 'postgresql://a:b,c=@db/x\n');
  const config = read({
    ARCHIVE_URL_FILE: join(folder, 'url'),
    HTTP: '{ listen: 127.0.0.1:3 }',
    HTTP_TOKEN_FILE: '/token',
    TASKS_FILE: '/tasks.yaml',
    LABELS: 'gpu,zone=1',
    EXECUTORS_SHELL_ENABLED: 'true',
    EXECUTORS_HTTP_ALLOW: '*',
    HEALING: '[{ when: heapPercent, above: 90, do: restart }]',
    DRAIN_SECONDS: '1.5',
    SLOTS: '',
    SLOT: '1',
  });
  expect(config).toMatchObject({
    cluster: '007',
    listen: { host: '::1', port: 2 },
    dataDirectory: resolve('data/n2'),
    archive: { url: 'postgresql://a:b,c=@db/x' },
    http: { listen: { port: 3 }, tokenFile: '/token' },
    tasks: { file: '/tasks.yaml' },
    labels: ['gpu', 'zone=1'],
    executors: { shell: { enabled: true }, http: { allow: ['*'] } },
    healing: [{ above: 90 }],
    drainSeconds: 1.5,
    slots: 8,
  });
  expect(Object.keys(config.peers)).toEqual(['n1']);
  expect(new EnvironmentSettings(configSchema).unknown().filter((name) => /SLOT|_FILE/.test(name))).toEqual([
    'ORRERY_SLOT',
  ]);
});

it.each([
  [{ NODE: '' }, /^ORRERY_NODE: /],
  [{ SLOTS: 'many' }, /^ORRERY_SLOTS: .*"many"/],
  [{ PEERS: 'n1' }, /^ORRERY_PEERS: expected NAME=VALUE/],
  [{ PEERS: 'n2=127.0.0.1:1,n2=127.0.0.1:2' }, /^ORRERY_PEERS: a name appears twice/],
  [{ PEERS: 'n1=10.0.0.1:1,n2=127.0.0.1:2' }, /^ORRERY_PEERS: n1: .*loopback/],
  [{ TLS_CA: 'a', TLS_CERT: 'b' }, /^ORRERY_TLS_KEY: /],
  [{ HTTP: '127.0.0.1:1', HTTP_CHANGES: 'true' }, /^ORRERY_HTTP: .*ORRERY_HTTP_CHANGES/],
  [{ CLUSTER_FILE: 'name' }, /^ORRERY_CLUSTER: ORRERY_CLUSTER_FILE is set too/],
  [{ ARCHIVE_URL_FILE: 'postgresql://a:secret@db' }, /^ORRERY_ARCHIVE_URL_FILE: there is no such file$/],
])('names the variable in an error: %o', (variables, message) => {
  expect(() => read(variables)).toThrow(message);
});
