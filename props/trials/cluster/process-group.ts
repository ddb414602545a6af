import { execFile, spawn, type SpawnOptions } from 'node:child_process';
import { closeSync, existsSync, mkdirSync, openSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { ControlClient } from '../../../service/control/control-client.js';
import type { ControlRequestBody, ControlResult } from '../../../service/control/control-protocol.js';
import { freePort } from '../../../test-support/free-port.js';
import type { CommandLine } from './namespaces.js';
import { OwnProcess } from './own-process.js';
import { WAIT_TIMEOUT_MS } from './waiting.js';

/** The path of this build's CLI. A test may load this file from the sources. */
export const MAIN = fileURLToPath(
  new URL(import.meta.url.endsWith('.ts') ? '../../../dist/cli/main.js' : '../../../cli/main.js', import.meta.url),
);

type Ended = { readonly code: number; readonly stdout: string; readonly stderr: string };
type StartOptions = Pick<SpawnOptions, 'cwd' | 'detached'> & { readonly hasIpc?: boolean };

/**
 * Starts nodes and other programs for trials, tests, demos and benchmarks. Each has `NAME.yaml`, `NAME.log` and a data
 * directory `NAME` in one shared folder.
 */
export class ProcessGroup {
  readonly #addresses = new Map<string, string>();
  readonly #configs = new Map<string, object>();
  readonly #processes = new Map<string, OwnProcess>();
  readonly #clients = new Map<string, Promise<ControlClient>>();

  constructor(readonly folder: string) {
    mkdirSync(folder, { recursive: true });
  }

  configFile(node: string): string {
    return join(this.folder, `${node}.yaml`);
  }

  dataDirectory(name: string): string {
    return join(this.folder, name);
  }

  /** Everything that the processes with this name have printed. */
  log(name: string): string {
    const file = join(this.folder, `${name}.log`);
    return existsSync(file) ? readFileSync(file, 'utf8') : '';
  }

  logTail(name: string, lines = 8): string {
    return this.log(name).trim().split('\n').slice(-lines).join('\n');
  }

  /** Gives each new node an address, and configures these nodes as each other's only peers. Other settings are kept. */
  async link(nodes: readonly string[], fields: object = {}, hostOf = (_node: string) => '127.0.0.1'): Promise<void> {
    for (const node of nodes)
      if (!this.#addresses.has(node)) this.#addresses.set(node, `${hostOf(node)}:${await freePort()}`);
    for (const node of nodes) {
      const peers = [...this.#addresses].filter(([peer]) => peer !== node && nodes.includes(peer));
      this.amend(node, { listen: this.#addresses.get(node), peers: Object.fromEntries(peers), ...fields });
    }
  }

  write(node: string, fields: object): void {
    this.#configs.delete(node);
    this.amend(node, fields);
  }

  /** Merges fields into a node's configuration. An undefined value removes its field. */
  amend(node: string, fields: object): void {
    this.#configs.set(node, { node, coordinator: 'raft', dataDirectory: node, ...this.#configs.get(node), ...fields });
    writeFileSync(this.configFile(node), JSON.stringify(this.#configs.get(node), null, 2));
  }

  /** @param main The CLI of the build to run. */
  startNode(node: string, main = MAIN): OwnProcess {
    return this.startProgram(node, [process.execPath, main, 'node', '--config', this.configFile(node)]);
  }

  startProgram(name: string, [program, ...args]: CommandLine, { hasIpc, ...options }: StartOptions = {}): OwnProcess {
    const log = openSync(join(this.folder, `${name}.log`), 'a');
    const own = new OwnProcess(
      spawn(program, args, { ...options, stdio: ['ignore', log, log, hasIpc ? 'ipc' : 'ignore'] }),
    );
    closeSync(log);
    this.#processes.set(name, own);
    void own.exited.then(() => this.#disconnect(name));
    return own;
  }

  /** The latest process with this name. */
  processOf(name: string): OwnProcess | undefined {
    return this.#processes.get(name);
  }

  signal(name: string, signal: NodeJS.Signals): void {
    this.processOf(name)?.kill(signal);
  }

  /** Sends the signal and resolves with the exit code. */
  async end(name: string, signal: NodeJS.Signals = 'SIGKILL'): Promise<number> {
    this.signal(name, signal);
    return this.processOf(name)?.exited ?? 0;
  }

  /** Kills all processes immediately, and resolves when they have exited. */
  async close(): Promise<void> {
    await Promise.all([...this.#processes.keys()].map((name) => this.end(name)));
    for (const node of this.#clients.keys()) this.#disconnect(node);
  }

  /** Runs `orrery` in the folder. */
  orrery(...args: readonly string[]): Promise<Ended> {
    return new Promise((resolve) => {
      execFile(
        process.execPath,
        [MAIN, ...args],
        { cwd: this.folder, timeout: WAIT_TIMEOUT_MS },
        (error, stdout, stderr) => {
          resolve({ code: error === null ? 0 : Number(error.code ?? -1), stdout, stderr });
        },
      );
    });
  }

  /** Sends a request over a node's control socket. Rejects with a `ControlError` if the node refuses or does not respond. */
  async ask(node: string, request: ControlRequestBody): Promise<ControlResult> {
    let client = this.#clients.get(node);
    if (client === undefined) {
      client = ControlClient.open(this.dataDirectory(node));
      this.#clients.set(node, client);
      client.catch(() => this.#clients.delete(node));
    }
    return (await client).ask(request);
  }

  #disconnect(node: string): void {
    this.#clients.get(node)?.then(
      (client) => client.close(),
      () => undefined,
    );
    this.#clients.delete(node);
  }
}
