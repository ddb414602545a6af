import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createServer, type IncomingHttpHeaders, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text as textOf } from 'node:stream/consumers';
import { expect } from 'vitest';
import { runHere } from '../../../cli/command-line.fixture.js';
import { Scheduler, type Run } from '../../../tasks/index.js';
import { singleNodeConfig } from '../../../service/config/config.js';

export const POLL = { timeout: 30_000 };

/** Returns the code blocks in the given language from a page in `docs/scheduler`. */
export const blocks = (page: string, language: string): readonly string[] =>
  [...readFileSync(`docs/scheduler/${page}.md`, 'utf8').matchAll(/```(\w*)\n([^]*?)```/g)]
    .filter(([, found]) => found === language)
    .map(([, , text = '']) => text);

/** Splits an `orrery` command line into its arguments, as a shell would. */
export const argumentsOf = (line: string): readonly string[] =>
  [...line.replace(/^npx orrery | +#.*/g, '').matchAll(/'(.*?)'|\S+/g)].map(([word, quoted]) => quoted ?? word);

type Request = Readonly<Record<'line' | 'body', string> & { headers: IncomingHttpHeaders }>;

/** Runs the manual's examples on an in-process node. A local server stands in for all hosts in the examples. */
export class DocumentNode {
  readonly folder = mkdtempSync(join(tmpdir(), 'orrery-document-'));
  readonly logged: Readonly<Record<string, unknown>>[] = [];
  readonly scheduler = new Scheduler({
    config: join(this.folder, 'orrery.yaml'),
    log: (_level, message, fields) => void this.logged.push({ ...fields, message }),
  });
  readonly requests: Request[] = [];
  /** Custom responses by path. Other paths get 200. */
  readonly responses = new Map<string, (response: ServerResponse) => unknown>();
  readonly #server = createServer(async (request, response) => {
    const { method, url = '', headers } = request;
    this.requests.push({ line: `${method} ${url}`, headers, body: await textOf(request) });
    if (this.responses.has(url)) this.responses.get(url)?.(response);
    else response.end();
  });
  /** Every gRPC call is redirected to this address. A test that sets this field must start a server there. */
  grpcTarget = '';

  get origin(): string {
    return `http://127.0.0.1:${(this.#server.address() as AddressInfo).port}`;
  }

  write(name: string, text: string): void {
    writeFileSync(join(this.folder, name), text);
  }

  /** @param fields YAML to add to the node's configuration. */
  async start(fields = "executors: { http: { allow: ['https://example.org'] } }"): Promise<void> {
    await once(this.#server.listen(0, '127.0.0.1'), 'listening');
    const options = JSON.stringify(singleNodeConfig(this.folder, 1).coordinatorOptions);
    const usual = 'node: n1\ncluster: test\nlisten: 127.0.0.1:0\ncoordinator: raft\ndataDirectory: data';
    this.write('orrery.yaml', `${usual}\ncoordinatorOptions: ${options}\n${this.#withOwnServers(fields)}`);
    await this.scheduler.start();
  }

  /** Returns the command lines in a page's `sh` blocks. */
  commands(page: string): readonly string[] {
    return this.#withOwnServers(blocks(page, 'sh').join('')).trim().split('\n');
  }

  /** Runs a command, expects exit code 0, and returns its output. */
  async orrery(line: string): Promise<string> {
    const ended = await runHere(this.folder, ...argumentsOf(line));
    expect(ended.code, `${line}: ${ended.stderr}`).toBe(0);
    return ended.stdout;
  }

  /**
   * Submits a task that a page defines. If the task has a schedule, also starts a run immediately, because the schedule
   * may not fire for a day.
   */
  async submitShown(page: string, id: string): Promise<Run<unknown>> {
    const definitions = blocks(page, 'yaml').find((text) => text.includes(`- id: ${id}\n`));
    return this.submit(definitions ?? '', id);
  }

  async submit(definitions: string, id: string): Promise<Run<unknown>> {
    this.write('tasks.yaml', this.#withOwnServers(definitions));
    const [{ executionId }] = JSON.parse(await this.orrery(`task submit tasks.yaml --only ${id} --json`));
    return this.scheduler.run(executionId || JSON.parse(await this.orrery(`schedule run ${id} --json`)).executionId);
  }

  show({ id }: Run<unknown>): Promise<string> {
    return this.orrery(`task show ${id}`);
  }

  requestsOf({ id }: Run<unknown>): readonly Request[] {
    return this.requests.filter(({ headers }) => headers['orrery-execution'] === id);
  }

  async remove(): Promise<void> {
    await this.scheduler.close({ graceMs: 0 });
    this.#server.close();
    rmSync(this.folder, { recursive: true });
  }

  /** Replaces every address with a local one, so that no example can reach an external host. */
  #withOwnServers(text: string): string {
    return text.replace(/\b(http|grpc)s?:\/\/[^\s/'",]+/g, (_address, protocol) =>
      protocol === 'http' ? this.origin : this.grpcTarget,
    );
  }
}
