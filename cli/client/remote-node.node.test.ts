import { readdirSync, statSync, writeFileSync } from 'node:fs';
import { afterAll, afterEach, beforeAll, describe, expect, it, vi } from 'vitest';
import { readBackupFile } from '../../service/backup/backup-file.js';
import { hasPrograms } from '../../service/etcd/etcd-cluster.fixture.js';
import type { Role } from '../../service/client/roles.js';
import { ServedNode, tokenOf } from '../../service/http/served-node.fixture.js';
import { runHere } from '../command-line.fixture.js';
import { remoteNode } from './remote-node.js';

afterEach(() => void vi.unstubAllEnvs());

it('does not send a token to another machine unencrypted without --allow-plaintext', () => {
  vi.stubEnv('ORRERY_TOKEN', tokenOf('monitor'));
  expect(() => remoteNode('http://node.invalid:7200', {})).toThrow('--allow-plaintext');
  expect(remoteNode('http://node.invalid:7200', { allowPlaintext: true }).cluster.urls).toEqual([
    'http://node.invalid:7200',
  ]);
  expect(() => remoteNode('node.invalid:7200', {})).toThrow('such as https://');
});

describe.skipIf(!hasPrograms('the command line over HTTPS', 'openssl'))('the command line over HTTPS', () => {
  const node = new ServedNode();
  beforeAll(() => node.start({ tls: node.certify(), requestsPerSecond: 10 }));
  afterAll(() => node.remove());

  function orrery(role: Role, ...args: string[]) {
    writeFileSync(node.file('my.token'), `${tokenOf(role)}\n`);
    return runHere(node.folder, ...args, '--url', node.url().href, '--ca', 'ca.pem', '--token-file', 'my.token');
  }

  it('submits each task in a file once, and the audit log names the token', async () => {
    const tasks = Array.from({ length: 28 }, (_, n) => ({
      id: `t${n}`,
      schedule: { cron: '0 3 29 2 *' },
      run: { function: 'count' },
    }));
    writeFileSync(node.file('tasks.json'), JSON.stringify({ tasks }));
    const { code, stdout } = await orrery('operator', 'task', 'submit', 'tasks.json');
    expect([code, stdout.match(/\taccepted/g)?.length]).toEqual([0, 28]);
    expect(
      node.logged
        .filter(({ by }) => by === 'operator')
        .map(({ about }) => (about as { task: string }).task)
        .sort(),
    ).toEqual(tasks.map(({ id }) => id).sort());
  });

  it.each([
    'status',
    'member list',
    'schedule list',
    'schedule preview --task t1',
    'schedule diff tasks.json',
    'workflow list',
    'task show t1=none',
  ])('"%s" prints the same output as it does locally', async (command) => {
    writeFileSync(
      node.file('n1.yaml'),
      '{ node: n1, cluster: single, listen: "127.0.0.1:0", coordinator: raft, dataDirectory: data }',
    );
    const local = () => runHere(node.folder, ...command.split(' '), '--config', 'n1.yaml');
    expect((await local()).code).toBeLessThan(2);
    // The node may win an election between the two commands.
    await vi.waitFor(async () => expect(await orrery('reader', ...command.split(' '))).toEqual(await local()), 30_000);
  });

  it('downloads a backup and leaves no temporary files on either side', async () => {
    expect(await orrery('operator', 'backup', 'a.backup')).toMatchObject({
      code: 1,
      stderr: expect.stringContaining('role admin'),
    });
    expect(await orrery('admin', 'backup', 'a.backup')).toEqual({ code: 0, stdout: 'wrote a.backup\n', stderr: '' });
    expect(JSON.stringify([...readBackupFile(node.file('a.backup')).records])).toContain('schedules/t27');
    expect(statSync(node.file('a.backup')).mode & 0o777).toBe(0o600);
    expect(readdirSync(node.folder, { recursive: true }).filter((name) => name.includes('backup'))).toEqual([
      'a.backup',
    ]);
  });

  it('reads its settings from the environment and reports the missing ones', async () => {
    const status = () => runHere(node.folder, 'status');
    vi.stubEnv('ORRERY_URL', node.url().href);
    expect(await status()).toMatchObject({ code: 2, stderr: expect.stringContaining('--ca') });
    vi.stubEnv('ORRERY_CA', 'ca.pem');
    expect(await status()).toMatchObject({ code: 2, stderr: expect.stringContaining('ORRERY_TOKEN') });
    vi.stubEnv('ORRERY_TOKEN', tokenOf('monitor'));
    expect(await status()).toMatchObject({ code: 0, stdout: expect.stringContaining('n1: coordinated by raft') });
  });
});
