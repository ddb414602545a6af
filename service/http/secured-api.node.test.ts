import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { get } from 'node:https';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { TLSSocket } from 'node:tls';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { RunningNode } from '../../runtime/node/index.js';
import { hasPrograms } from '../etcd/etcd-cluster.fixture.js';
import { makeCertificates } from '../certificates/make-certificates.js';
import type { NodeConfig } from '../config/config.js';
import { freePort } from '../../test-support/free-port.js';
import { NodeProcesses } from '../../props/trials/cluster/node-processes.fixture.js';
import { CertificateFiles } from '../certificates/certificate-files.js';
import { Gate } from './access/gate.js';
import { healthRoutes } from './health-routes.js';
import { httpPart } from './http-part.js';

const folder = mkdtempSync(join(tmpdir(), 'orrery-https-'));
const nodes = new NodeProcesses();
const file = (name: string): string => join(folder, name);
const renew = (): void => makeCertificates(folder, [{ node: 'n1', hosts: ['10.0.0.1'] }]);

type HttpResult = { readonly status: number | undefined; readonly serial: string };

/** Sends a request on a new connection, trusting only the cluster's CA. */
function ask(port: number, path: string): Promise<HttpResult> {
  return new Promise((resolve, reject) => {
    const url = `https://127.0.0.1:${port}${path}`;
    get(url, { ca: readFileSync(file('ca.pem')), agent: false }, (response) => {
      const serial = (response.socket as TLSSocket).getPeerX509Certificate()?.serialNumber ?? '';
      response.resume().once('end', () => resolve({ status: response.statusCode, serial }));
    }).once('error', reject);
  });
}

describe.skipIf(!hasPrograms('the HTTPS server', 'openssl'))('the HTTPS server', () => {
  beforeAll(renew);
  afterAll(async () => {
    await nodes.remove();
    rmSync(folder, { recursive: true });
  });

  it('switches to a renewed certificate, and keeps the old one while the new one is unusable', async () => {
    const port = await freePort();
    const logged: string[] = [];
    const log = (_level: string, message: string): void => void logged.push(message);
    const certificates = new CertificateFiles('http.tls', { cert: file('n1.pem'), key: file('n1.key') }, log);
    const host = '127.0.0.1';
    const gate = new Gate({ host, changes: false }, log);
    const part = httpPart(
      { host, port, gate, log, certificates },
      healthRoutes(() => undefined),
    );
    await part.started?.(undefined as unknown as RunningNode);
    const first = await ask(port, '/health/ready');
    expect(first.status).toBe(200);
    const key = readFileSync(file('n1.key'));
    renew();
    const renewed = readFileSync(file('n1.key'));
    writeFileSync(file('n1.key'), key);
    part.reload?.({} as NodeConfig);
    part.reload?.({} as NodeConfig);
    expect(await ask(port, '/health/ready')).toEqual(first);
    writeFileSync(file('n1.key'), renewed);
    part.reload?.({} as NodeConfig);
    const second = await ask(port, '/health/ready');
    expect(second.status).toBe(200);
    expect(second.serial).not.toBe(first.serial);
    expect(logged).toEqual(['http-listens', 'certificate-not-taken', 'certificate-taken']);
    await part.close?.();
  });

  it('needs a certificate to start, and names the command that creates one', () => {
    const read = (): unknown =>
      new CertificateFiles('http.tls', { cert: file('none.pem'), key: file('n1.key') }, () => undefined);
    expect(read).toThrow(/^http\.tls\.cert: .*none\.pem.*create certificates with "orrery certificates"$/);
  });

  it('reloads the certificate of a running node, on SIGHUP and by polling', async () => {
    const port = await freePort();
    const tls = { cert: file('n1.pem'), key: file('n1.key') };
    await nodes.configure('shop', ['n1'], { http: { listen: `127.0.0.1:${port}`, tls } });
    nodes.start('n1');
    await nodes.ask('n1', { verb: 'status' });
    const serials = new Set([(await ask(port, '/health/live')).serial]);
    const isRenewed = async (): Promise<boolean> => !serials.has((await ask(port, '/health/live')).serial);
    renew();
    nodes.signal('n1', 'SIGHUP');
    await expect.poll(isRenewed, { timeout: 5_000 }).toBe(true);
    serials.add((await ask(port, '/health/live')).serial);
    renew();
    await expect.poll(isRenewed, { timeout: 30_000 }).toBe(true);
    expect(nodes.said('n1').match(/"message":"started"/g)).toHaveLength(1);
  }, 60_000);
});
