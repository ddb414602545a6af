import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Browser, Page } from 'playwright-core';
import type { RunRecord } from '../../scheduler/model/index.js';
import { writeArchive } from '../../service/archive/runs.fixture.js';
import { singleNodeConfig, type NodeConfig } from '../../service/config/config.js';
import type { TaskFunction } from '../../service/executors/function/function-executor.js';
import { hashOf, writeTokenList } from '../../service/http/access/token-list.js';
import { startConfiguredNode, type ConfiguredNode } from '../../service/node/configured-node.js';
import { freePort } from '../../test-support/free-port.js';
import { Scheduler } from '../../tasks/index.js';

const CLUSTER = 'shop';
/** Each token is the same as its name. */
const TOKENS = [
  { name: 'root', role: 'admin' },
  { name: 'on-call', role: 'operator' },
  { name: 'support', role: 'reader' },
  { name: 'acme', role: 'operator', namespace: 'acme' },
] as const;
type Token = (typeof TOKENS)[number]['name'];

/** Makes the page send the token as its password, as a browser does after its password prompt. */
export function logIn(page: Page, token: Token): Promise<void> {
  return page.setExtraHTTPHeaders({ authorization: `Basic ${btoa(`:${token}`)}` });
}

/** A single-node cluster in this process that serves the dashboard. */
export class DashboardNode {
  readonly #folder = mkdtempSync(join(tmpdir(), 'orrery-dashboard-'));
  readonly #dataDirectory = join(this.#folder, 'data');
  #node: ConfiguredNode | undefined;
  #worker: Scheduler | undefined;
  origin = '';

  /** Writes finished runs into the archive. Call it before `start`. */
  archive(runs: readonly RunRecord[]): Promise<void> {
    return writeArchive(this.#dataDirectory, runs, CLUSTER);
  }

  async start(functions: Readonly<Record<string, TaskFunction>>, peers: NodeConfig['peers'] = {}): Promise<void> {
    const tokens = join(this.#folder, 'tokens.json');
    const created = new Date().toISOString();
    writeTokenList(
      tokens,
      TOKENS.map((token) => ({ ...token, sha256: hashOf(token.name), created })),
    );
    const listen = { host: '127.0.0.1', port: await freePort() };
    this.origin = `http://${listen.host}:${listen.port}`;
    const config = {
      ...singleNodeConfig(this.#dataDirectory, 8),
      cluster: CLUSTER,
      peers,
      // A node that has never reached its peers cannot check tokens.
      http: { listen, changes: false, ...(Object.keys(peers).length === 0 && { tokens }) },
    };
    const options = { log: () => undefined, halted: () => undefined, functions: new Map(Object.entries(functions)) };
    this.#node = await startConfiguredNode(config, options);
  }

  /** Connects a remote worker, after `define` has registered its functions. */
  async startWorker(define: (worker: Scheduler) => void, options: { abortGraceMs?: number } = {}): Promise<void> {
    this.#worker = new Scheduler({ url: this.origin, token: 'root', name: 'orders-7c9d', ...options });
    define(this.#worker);
    await this.#worker.start();
  }

  /** Calls the API as an admin. With a body, it sends a POST. Rejects if the status is not 200. */
  async api<T>(path: string, body?: string | object): Promise<T> {
    const response = await fetch(`${this.origin}/api/v1/${path}`, {
      headers: { authorization: 'Bearer root', 'content-type': 'application/json' },
      ...(body !== undefined && { method: 'POST', body: typeof body === 'string' ? body : JSON.stringify(body) }),
    });
    if (!response.ok) throw new Error(`${path}: ${await response.text()}`);
    return (await response.json()) as T;
  }

  /** Submits task definitions. The id of each run is `<task>=<submission>`. */
  async submit(submission: string, ...tasks: readonly object[]): Promise<void> {
    await this.api(`tasks?submission=${submission}`, { tasks: tasks.map((task) => ({ schedule: 'now', ...task })) });
  }

  /** Opens an empty page that is logged in as an operator. */
  async newPage(browser: Browser, viewport: { width: number; height: number }): Promise<Page> {
    const page = await browser.newPage({ baseURL: this.origin, viewport, locale: 'en-US', timezoneId: 'UTC' });
    await logIn(page, 'on-call');
    return page;
  }

  async stop(): Promise<void> {
    await this.#worker?.close({ graceMs: 0 });
    await this.#node?.stop();
    rmSync(this.#folder, { recursive: true, force: true });
  }
}
