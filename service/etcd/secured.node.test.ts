import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Etcd3, Range } from 'etcd3';
import { afterEach, describe, expect, it } from 'vitest';
import type { Operation } from '../../protocols/coordinator/index.js';
import { selfSigned } from '../certificates/self-signed.fixture.js';
import { TestStore, WatchingMember } from './test-store.fixture.js';
import type { EtcdOptions } from './etcd-store.js';
import { hasPrograms, startEtcd, type EtcdCluster } from './etcd-cluster.fixture.js';

const put = (key: string): Operation => ({ kind: 'put', key, value: 1, leaseId: '' });
const closers: (() => Promise<void>)[] = [];
afterEach(async () => {
  for (const close of closers.splice(0).reverse()) await close();
});

function open(options: EtcdOptions): TestStore {
  const asked = new TestStore(options);
  closers.push(() => asked.close());
  return asked;
}

async function start(settings: Parameters<typeof startEtcd>[0] = {}): Promise<EtcdCluster> {
  const etcd = await startEtcd(settings);
  closers.push(etcd.close);
  return etcd;
}

describe.skipIf(!hasPrograms('users of a store in etcd', 'etcd'))('a store in etcd with users', () => {
  const password = 'correct horse';

  /** Starts etcd with a user `root`, and a user `orrery` with full access under `mine/`. */
  async function startWithUsers(): Promise<{ readonly endpoints: readonly string[]; readonly root: Etcd3 }> {
    const { endpoints } = await start();
    const hosts = [...endpoints];
    const anybody = new Etcd3({ hosts });
    const rootRole = await anybody.role('root').create();
    await (await anybody.user('root').create(password)).addRole(rootRole);
    const role = await anybody.role('mine').create();
    await role.grant({ permission: 'Readwrite', range: Range.prefix('mine/') });
    await (await anybody.user('orrery').create(password)).addRole(role);
    await anybody.auth.authEnable();
    anybody.close();
    const root = new Etcd3({ hosts, auth: { username: 'root', password } });
    closers.push(async () => root.close());
    return { endpoints, root };
  }

  it('works within the permissions of its user, and names the remedy if they are not enough', async () => {
    const { endpoints } = await startWithUsers();
    const asked = open({ endpoints, user: { name: 'orrery', password } });
    expect(await asked.change(put('mine/a'))).toMatchObject({ kind: 'txn-done' });
    const remedy = expect.stringContaining('grant the etcd user a role');
    expect(await asked.change(put('other/a'))).toMatchObject({ error: 'invalid', detail: remedy });
    const failed = asked.waitFor('store-watch-failed', () => true);
    new WatchingMember(asked, 'other', { prefix: 'other/' }, 0).sendRound();
    expect(await failed).toMatchObject({ session: 'other', error: 'invalid', detail: remedy });
    expect(await asked.store.bytesInUse()).toBeGreaterThan(0);
    expect(asked.outages).toEqual([]);
  });

  it('reports a wrong password without revealing it', async () => {
    const { endpoints } = await startWithUsers();
    const asked = open({ endpoints, user: { name: 'orrery', password: 'battery staple' } });
    const outcome = await asked.change(put('mine/a'));
    expect(outcome).toMatchObject({ error: 'unavailable', detail: expect.stringContaining('authentication failed') });
    expect(asked.outages).toEqual([expect.stringContaining('authentication failed')]);
    // The status request fails too, so the size comes from the metrics.
    expect(await asked.store.bytesInUse()).toBeGreaterThan(0);
    expect(JSON.stringify([outcome, asked.outages])).not.toContain('staple');
  });

  it('keeps working when authentication is disabled and enabled again', async () => {
    const { endpoints, root } = await startWithUsers();
    const asked = open({ endpoints, user: { name: 'orrery', password } });
    const first = new WatchingMember(asked, 'first', { prefix: 'mine/' }, 1);
    first.sendRound();
    await asked.change(put('mine/a'));
    await root.auth.authDisable();
    expect(await asked.change(put('mine/b'))).toMatchObject({ kind: 'txn-done' });
    const anybody = new Etcd3({ hosts: [...endpoints] });
    await anybody.auth.authEnable();
    anybody.close();
    // This watch uses the first watch's stream, whose auth token has expired.
    const second = new WatchingMember(asked, 'second', { prefix: 'mine/' }, 1);
    second.sendRound();
    expect(await asked.change(put('mine/c'))).toMatchObject({ kind: 'txn-done', revision: 4 });
    await Promise.all([first.reach(5), second.reach(5)]);
    expect([first.changes.length, second.changes.length]).toEqual([3, 3]);
  });
});

describe.skipIf(!hasPrograms('a store in etcd over TLS', 'etcd', 'openssl'))('a store in etcd over TLS', () => {
  interface Identity {
    readonly cert: string;
    readonly key: string;
    readonly certFile: string;
    readonly keyFile: string;
  }

  function certify(folder: string, name: string): Identity {
    const { cert, key } = selfSigned(name, 'IP:127.0.0.1');
    const [certFile, keyFile] = [join(folder, `${name}.crt`), join(folder, `${name}.key`)];
    writeFileSync(certFile, cert);
    writeFileSync(keyFile, key);
    return { cert, key, certFile, keyFile };
  }

  it('presents its client certificate, and can switch to another', async () => {
    const folder = mkdtempSync(join(tmpdir(), 'orrery-etcd-tls-'));
    closers.push(async () => rmSync(folder, { recursive: true }));
    const server = certify(folder, 'server');
    const member = certify(folder, 'member');
    const stranger = certify(folder, 'stranger');
    const flags = ['--cert-file', server.certFile, '--key-file', server.keyFile];
    flags.push('--client-cert-auth', '--trusted-ca-file', member.certFile);
    const { endpoints } = await start({ scheme: 'https', flags });
    const tlsOf = ({ cert, key }: Identity): EtcdOptions => ({ endpoints, tls: { ca: server.cert, cert, key } });

    const asked = open(tlsOf(stranger));
    expect(await asked.change(put('a'))).toMatchObject({ kind: 'failed' });
    expect(await asked.store.quotaBytes()).toBeUndefined();
    asked.store.renew(tlsOf(member));
    expect(await asked.store.quotaBytes()).toBe(2 ** 31);
    expect(await asked.change(put('a'))).toMatchObject({ kind: 'txn-done', revision: 2 });
    asked.store.renew({ endpoints, tls: { ca: member.cert, cert: member.cert, key: member.key } });
    const distrusted = { error: 'unavailable', detail: expect.stringContaining('certificate') };
    expect(await asked.change(put('a'))).toMatchObject(distrusted);
  });
});
