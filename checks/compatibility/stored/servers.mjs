// The servers that hold part of a stored set. Each function starts its own, and calls `use` with the variables that name it.
import { execFile, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdtempSync, rmSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { promisify } from 'node:util';
import { final, freePorts, until } from '../support/waiting.mjs';
import { Skipped } from '../support/workspace.mjs';

const run = promisify(execFile);
const lastLineOf = (script) => spawnSync('sh', ['-c', script], { encoding: 'utf8' }).stdout.trim().split('\n').at(-1);
const isInstalled = (program) => lastLineOf(`command -v ${program}`) !== '';

/** A snapshot keeps etcd's revisions and leases, which a dump of the keys would lose. Fencing tokens are revisions. */
const SNAPSHOT = 'etcd.snapshot';

export const saveEtcd = (folder, { COMPAT_ETCD }) =>
  run('etcdctl', ['--endpoints', COMPAT_ETCD, 'snapshot', 'save', SNAPSHOT], { cwd: folder });

/** Starts etcd, from the folder's snapshot if there is one. */
async function withEtcd(folder, use) {
  if (!isInstalled('etcd') || !isInstalled('etcdctl')) throw new Skipped('etcd or etcdctl is not installed');
  const [client, peer] = (await freePorts(2)).map((port) => `http://127.0.0.1:${port}`);
  const home = mkdtempSync('/tmp/orrery-etcd.');
  const member = [
    '--data-dir',
    join(home, 'data'),
    '--initial-cluster',
    `default=${peer}`,
    '--initial-advertise-peer-urls',
    peer,
  ];
  if (existsSync(join(folder, SNAPSHOT))) {
    // Since etcd 3.6, only etcdutl can restore.
    await run(isInstalled('etcdutl') ? 'etcdutl' : 'etcdctl', ['snapshot', 'restore', SNAPSHOT, ...member], {
      cwd: folder,
    });
  }
  const urls = ['--listen-client-urls', client, '--advertise-client-urls', client, '--listen-peer-urls', peer];
  const etcd = spawn('etcd', [...member, ...urls], { stdio: 'ignore' });
  const exited = once(etcd, 'exit');
  try {
    await until('a healthy etcd', async () => {
      if (etcd.exitCode !== null) throw final(`etcd exited with ${etcd.exitCode}`);
      return (await (await fetch(`${client}/health`)).json()).health === 'true';
    });
    return await use({ COMPAT_ETCD: new URL(client).host });
  } finally {
    etcd.kill('SIGKILL');
    await exited;
    rmSync(home, { recursive: true });
  }
}

/** Starts an empty PostgreSQL, which listens only on a socket in the folder COMPAT_SOCKETS. */
async function withPostgresql(_folder, use) {
  const initdb = lastLineOf('command -v initdb; ls -v /usr/lib/postgresql/*/bin/initdb');
  if (initdb === '') throw new Skipped('PostgreSQL is not installed');
  const home = mkdtempSync('/tmp/orrery-sql.');
  // PostgreSQL refuses to run as root.
  const isRoot = process.getuid() === 0;
  if (isRoot) await run('chown', ['postgres', home]);
  const [launcher, ...asUser] = isRoot ? ['runuser', '-u', 'postgres', '--'] : ['env'];
  const tool = (name, ...args) =>
    run(launcher, [...asUser, join(dirname(initdb), name), '-D', join(home, 'data'), ...args], { cwd: home });
  await tool('initdb', '-U', 'compat', '-A', 'trust', '-E', 'UTF8', '--no-locale', '--no-sync');
  await tool(
    'pg_ctl',
    '-l',
    join(home, 'log'),
    '-t',
    '180',
    '-o',
    `-k ${home} -p 5432 -c listen_addresses= -c fsync=off`,
    'start',
  );
  try {
    return await use({ COMPAT_POSTGRESQL: dirname(initdb), COMPAT_SOCKETS: home });
  } finally {
    await tool('pg_ctl', '-m', 'immediate', 'stop');
    rmSync(home, { recursive: true });
  }
}

/** Calls `use` with the server that a kind of set needs, if it needs one. */
export function withServerOf(kind, folder, use) {
  const withServer = { etcd: withEtcd, postgresql: withPostgresql }[kind];
  return withServer === undefined ? use({}) : withServer(folder, use);
}
