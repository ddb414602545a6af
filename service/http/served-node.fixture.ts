import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { makeCertificates } from '../certificates/make-certificates.js';
import { singleNodeConfig, type NodeConfig } from '../config/config.js';
import { startConfiguredNode, type ConfiguredNode } from '../node/configured-node.js';
import type { ConfigChanges } from '../lifecycle/reload.js';
import type { TaskFunction } from '../executors/function/function-executor.js';
import { ROLES, type Role } from '../client/roles.js';
import { hashOf, writeTokenList } from './access/token-list.js';

export const tokenOf = (role: Role): string => `the-token-of-the-${role}`;

/** Writes a token list with one token per role, named after the role. */
export function grantRoles(file: string, roles: readonly Role[] = ROLES): void {
  const created = new Date().toISOString();
  writeTokenList(
    file,
    roles.map((role) => ({ name: role.replace('+', '-'), role, sha256: hashOf(tokenOf(role)), created })),
  );
}

const FUNCTIONS = new Map<string, TaskFunction>([
  ['count', async () => ({ shops: ['Wien', null], sold: 2.5, isOpen: false })],
  ['large', () => 'x'.repeat(500_000)],
  ['fail', () => Promise.reject(new Error('out of stock'))],
]);

/** An in-process single-node cluster with an HTTP server, a token per role, and the functions `count`, `large` and `fail`. */
export class ServedNode {
  readonly folder = mkdtempSync(join(tmpdir(), 'orrery-served-'));
  readonly logged: Readonly<Record<string, unknown>>[] = [];
  #running: ConfiguredNode | undefined;
  #config: NodeConfig | undefined;

  file(name: string): string {
    return join(this.folder, name);
  }

  /** Creates a new certificate, signed by the CA in `ca.pem`. */
  certify(): { cert: string; key: string } {
    makeCertificates(this.folder, [{ node: 'n1', hosts: ['127.0.0.1'] }]);
    if (this.#config !== undefined) this.#running?.reload(this.#config);
    return { cert: this.file('n1.pem'), key: this.file('n1.key') };
  }

  async start(http: Partial<NodeConfig['http']> = {}, more: Partial<NodeConfig> = {}): Promise<void> {
    const tokens = this.file('tokens.json');
    grantRoles(tokens);
    const listen = { host: '127.0.0.1', port: 0 };
    this.#config = {
      ...singleNodeConfig(this.file('data'), 4),
      http: { listen, changes: false, tokens, ...http },
      ...more,
    };
    this.#running = await startConfiguredNode(this.#config, {
      log: (_level, message, fields) => void this.logged.push({ ...fields, message }),
      halted: () => undefined,
      functions: FUNCTIONS,
    });
  }

  /** Reloads the configuration that the node started with, with these fields of `http` changed. */
  reload(http: Partial<NodeConfig['http']>): ConfigChanges {
    const config = this.#config!;
    return this.#running!.reload({ ...config, http: { ...config.http!, ...http } });
  }

  url(protocol: 'http' | 'grpc' = 'http'): URL {
    const { scheme, address } = this.logged.findLast(({ message }) => message === `${protocol}-listens`) ?? {};
    return new URL(`${scheme}://${address}`);
  }

  /** Sends a GET, or a POST if there is a body. The path is relative to /api/v1/. */
  fetch(token: string, path: string, body?: string): Promise<Response> {
    const headers = { authorization: `Bearer ${token}`, 'content-type': 'application/yaml' };
    return fetch(new URL(path, `${this.url()}api/v1/`), {
      headers,
      ...(body === undefined ? {} : { method: 'POST', body }),
    });
  }

  async stop(): Promise<void> {
    await this.#running?.stop();
  }

  async remove(): Promise<void> {
    await this.stop();
    rmSync(this.folder, { recursive: true, force: true });
  }
}
