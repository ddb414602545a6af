import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { ObservedRecord } from '../../runtime/actor/observation.js';
import { createCalendar } from '../../runtime/node/index.js';
import { isTerminal } from '../../scheduler/index.js';
import { readDefinitionsFile } from '../../service/definitions/definitions-file.js';
import { Reporter, attemptsIn, describeEvent, effectsIn, nowUs } from './reporter.js';
import { gather, checkRun, type CoordinatorName, type Death, type Submitted } from './check-run.js';
import { listAll } from './listing.js';
import { NODES, Processes, top, until } from './processes.js';

export const TASKS = join(top, 'examples/tasks.yaml');
/** The default timeout for waits. It is generous because a busy machine is many times slower than an idle one. */
export const LIMIT_MS = 90_000;
/** How long to wait for all submitted tasks to end. On a slow machine, applying a single side effect takes a second. */
const ALL_ENDED_LIMIT_MS = 180_000;
export const definitions = readDefinitionsFile(TASKS, createCalendar());

interface StartOptions {
  /** The `dist` directory of the build that the nodes run. Default: this build. */
  readonly build?: string;
  /** The endpoints of an etcd to use as the coordinator. Default: the embedded Raft. */
  readonly etcd?: readonly string[];
  /** Extra fields for each node's configuration. */
  readonly settings?: object;
}

/**
 * The cluster that the demos use: three nodes and a mock external service (the sink). This class logs the cluster's
 * progress and checks the result.
 */
export class Demo {
  readonly reporter = new Reporter();
  readonly submitted: Submitted[] = [];
  readonly deaths: Death[] = [];
  #settledUs = 0;
  #coordinator: CoordinatorName = 'raft';

  constructor(readonly processes: Processes) {}

  async start({ build, etcd, settings }: StartOptions = {}): Promise<void> {
    if (etcd !== undefined) this.#coordinator = 'etcd';
    await this.processes.startSink();
    await this.processes.writeConfigs(etcd, settings);
    for (const node of NODES) this.processes.start(node, build);
    const pids = [...NODES, 'sink'].map((name) => `${name} ${this.processes.pidOf(name)}`).join(', ');
    this.reporter.log(`started three nodes and a sink (processes: ${pids})`);
  }

  /**
   * Waits until one node hosts the planner, which is the actor that fires schedules. Returns the Raft leader. With
   * etcd, returns the planner's node.
   */
  async leader(dead: readonly string[]): Promise<string> {
    return until('the cluster has a leader and a planner', LIMIT_MS, async () => {
      const alive = NODES.filter((node) => !dead.includes(node));
      const all = await Promise.all(alive.map(async (node) => this.processes.status(node)));
      const planner = all.find((status) => status !== undefined && status.plannerToken !== null);
      if (planner === undefined || this.#coordinator === 'etcd') return planner?.node;
      return all.find((status) => status?.role === 'leader')?.node;
    });
  }

  /** Submits tasks from `examples/tasks.yaml` with the CLI. */
  async submit(node: string, ...ids: readonly string[]): Promise<readonly { readonly isDuplicate: boolean }[]> {
    const args = ['task', 'submit', TASKS, '--json', '--config', this.processes.configFile(node), '--only', ...ids];
    const printed = await this.processes.outputOf(...args);
    const responses = JSON.parse(printed) as { taskId: string; executionId: string; isDuplicate: boolean }[];
    for (const { taskId, executionId } of responses) {
      const task = definitions.find(({ id }) => id === taskId);
      if (task !== undefined) this.submitted.push({ task, executionId });
    }
    return responses;
  }

  /**
   * Waits until every task has ended, including those started by schedules so far. Also waits until the node `revived`
   * is connected to all other nodes.
   */
  async allEnded(asked: string, revived: string): Promise<void> {
    const ids = new Set(this.submitted.map(({ executionId }) => executionId).filter((id) => id !== ''));
    const done = await until('every task ends', ALL_ENDED_LIMIT_MS, async () => {
      const listed = await listAll((request) => this.processes.ask(asked, request));
      const ended = listed.done.filter(({ executionId, state }) => ids.has(executionId) && isTerminal(state));
      const isBack = await this.isConnected(revived);
      return ended.length === ids.size && listed.open.length === 0 && isBack ? listed.done : undefined;
    });
    this.#settledUs = nowUs();
    const states = new Map<string, number>();
    for (const { state } of done) states.set(state, (states.get(state) ?? 0) + 1);
    const entries = [...states].map(([state, count]) => `${count} ${state}`).join(', ');
    this.reporter.log(
      `every task has ended: ${ids.size} submitted and ${done.length - ids.size} scheduled (${entries})`,
    );
  }

  async isConnected(node: string): Promise<boolean> {
    const status = await this.processes.status(node);
    return status !== undefined && status.connectedTo.length === NODES.length - 1;
  }

  async stop(): Promise<void> {
    const codes = await Promise.all([...NODES, 'sink'].map(async (name) => this.processes.end(name, 'SIGTERM')));
    this.reporter.log(`all processes have stopped (exit codes ${codes.join(', ')})`);
    if (codes.some((code) => code !== 0)) throw new Error('a process did not exit with 0 after SIGTERM');
  }

  /** The observations of all processes, in causal order. */
  records(): readonly ObservedRecord[] {
    const directories = [...NODES, 'sink'].map((name) => [name, this.processes.dataDirectory(name)] as const);
    return gather(Object.fromEntries(directories), this.deaths);
  }

  /** Prints the notable events in time order. */
  printEvents(records: readonly ObservedRecord[]): void {
    this.reporter.heading('Leader changes and rejected effects');
    const entries = records.flatMap((record) => {
      const what = describeEvent(record);
      return what === undefined ? [] : [{ what, atUs: record.atUs }];
    });
    entries.sort((a, b) => a.atUs - b.atUs);
    for (const { what, atUs } of entries) this.reporter.log(what, atUs);
  }

  /** Prints the verdict. Returns true if all properties hold and each run applied its side effect once. */
  printVerdict(records: readonly ObservedRecord[]): boolean {
    const isOnce = this.#printEffects(records);
    const { violations, checked, seen } = checkRun(records, this.submitted, this.#settledUs, this.#coordinator);
    this.reporter.heading(
      `Checked ${checked.length} properties against ${records.length} observations from four processes`,
    );
    for (const name of violations) this.reporter.line(`VIOLATED ${name}`);
    if (violations.length === 0) this.reporter.line('all properties hold');
    this.reporter.line(`situations reached: ${seen.join(', ')}`);
    return violations.length === 0 && isOnce;
  }

  #printEffects(records: readonly ObservedRecord[]): boolean {
    const effects = effectsIn(records);
    const attempts = [...attemptsIn(records).values()].reduce((sum, count) => sum + count, 0);
    const applied = effects.reduce((sum, effect) => sum + effect.applied, 0);
    const refused = effects.reduce((sum, effect) => sum + effect.refused, 0);
    this.reporter.heading('Attempts and effects');
    this.reporter.line(
      `${attempts} attempts of ${attemptsIn(records).size} runs; ${applied} effects from ${effects.length} runs`,
    );
    this.reporter.line(refused === 0 ? 'no effect was rejected' : `${refused} rejected, as listed above`);
    return effects.every((effect) => effect.applied === 1);
  }
}

/**
 * Runs a demo in a temporary directory, which is kept on failure. Sets the exit code to 1 if `run` returns false or
 * throws.
 */
export async function runDemo(run: (demo: Demo) => Promise<boolean>): Promise<void> {
  const directory = mkdtempSync(join(tmpdir(), 'orrery-demo-'));
  const processes = new Processes(directory);
  const interrupt = (): void => {
    void processes.close();
    process.exit(130);
  };
  process.once('SIGINT', interrupt);
  process.once('SIGTERM', interrupt);
  process.exitCode = 1;
  try {
    const isGood = await run(new Demo(processes));
    console.log(`\n${isGood ? 'PASSED' : 'FAILED'}`);
    if (isGood) rmSync(directory, { recursive: true, force: true });
    else console.log(`journals and logs are in ${directory}`);
    if (isGood) process.exitCode = 0;
  } catch (error) {
    const message = error instanceof Error ? error.message : String(error);
    console.error(`\nFAILED: ${message}\njournals and logs are in ${directory}`);
  } finally {
    void processes.close();
  }
}
