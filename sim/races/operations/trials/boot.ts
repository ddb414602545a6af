// One start of the servers, on which many trials can run. Starting is slow, so a boot runs `setup` once, and then logs
// the databases' changes. After each trial, `readChanges` reports them and `restore` undoes them. Commands reach the
// simulated processes as messages, and their replies come back as observations, which the `Collector` gathers.
import { createRequire } from 'node:module';
import { addressOf } from '../../../../runtime/actor/address.js';
import type { Envelope } from '../../../../runtime/actor/envelope.js';
import type { ObservedRecord } from '../../../../runtime/actor/observation.js';
import { createCalendar } from '../../../../runtime/node/calendar.js';
import type { Random } from '../../../../runtime/ports.js';
import type { Access } from '../../access/access.js';
import type { ChangeRequest } from '../../changes/change-tracker.js';
import type { ProbeReport, ProbeRequest } from '../../changes/session-probes.js';
import { drawSetup } from '../../../draw-setup.js';
import { isMessage, type LoggedActivity, type Message } from '../../ordering/messages.js';
import { CLIENT } from '../../../process/inline-client/servers-scenario.js';
import type { RunResult } from '../../../run.js';
import type { NodePlan, Scenario } from '../../../scenario.js';
import type { Setup } from '../../../setup.js';
import { PROCESS_ACTOR, databaseOf } from '../../../process-nodes.js';
import { InvalidRun } from '../../../world/inputs/invalid-run.js';
import { isFromProcess, watchActors } from './actor-watch.js';
import type * as FileWatch from './file-watch.js';
import { PlainStatements } from './plain-statements.js';
import { SessionReader } from './session-reader.js';
import { SteeredRun } from './steered-run.js';
import type { ServerChanges } from './trial.js';
import { Collector } from '../outcome/collector.js';
import type { Command } from '../programs/protocol.js';
import type { Verdict } from '../scenario.js';

const SEED = 1;
/** A boot for a varied trial skips this many values of each sequence, so that its new ids differ from the ids of other boots. */
const VARIED_SKIPPED_IDS = 7;
const SETUP_MS_MAX = 3_600_000;
/** How long to wait for the report of a change log, or for a verdict to end the run. */
const REPORT_MS_MAX = 60_000;

/** The methods advance the simulation, so call them inside `fromEventLoop`. */
export class Boot {
  readonly run: SteeredRun;
  readonly setup: Setup;
  readonly collector: Collector;
  readonly sessions: SessionReader;
  /** Called for each message between two servers. */
  onMessage: ((message: Message) => void) | undefined;
  /** The servers under test, without the databases and sinks. */
  readonly servers: readonly NodePlan[];
  private readonly databases: readonly string[];
  private readonly sqlNodes: readonly string[];
  /** Whether a process has sent a message to an actor since `watchServers`. */
  private hasAskedActors = false;
  private readonly plain = new PlainStatements();
  /** The machines' random sources, which `vary` advances. */
  private readonly randoms: Random[] = [];

  /**
   * @param isRecorded Whether the run keeps what an artifact and a report need.
   * @param settings The application's own settings in PostgreSQL, as far as earlier boots have seen them.
   */
  constructor(
    scenario: Scenario,
    readonly isRecorded: boolean,
    settings: Set<string>,
    private readonly onFailedRestore: (error: string) => void,
  ) {
    const setup = drawSetup(scenario, SEED, {});
    this.setup = setup;
    this.collector = new Collector(setup);
    this.databases = setup.nodes.filter((node) => databaseOf(scenario, node)).map(({ id }) => id);
    this.sqlNodes = setup.nodes
      .filter((node) => (databaseOf(scenario, node) ?? 'redis') !== 'redis')
      .map(({ id }) => id);
    this.servers = setup.nodes.filter(
      ({ id, role }) => role !== 'sink' && id !== CLIENT && !this.databases.includes(id),
    );
    // A property sees every observation, so the collector is registered as one. It never fails.
    const collects = () => ({ observe: (record: ObservedRecord) => void this.observe(record) });
    const properties = { always: { ...(isRecorded && scenario.properties.always), collects } };
    // This hook leaves each random source as it is, and only keeps it for `vary`.
    const machineRandom = (_name: string, own: Random): Random => {
      this.randoms.push(own);
      return own;
    };
    // Nor does this one change a message.
    const envelope = (sent: Envelope): Envelope => {
      this.hasAskedActors ||= isFromProcess(sent);
      return sent;
    };
    this.run = new SteeredRun(
      { ...scenario, properties },
      { seed: SEED, setup },
      { keepAccesses: true, omitOwners: !isRecorded, keepTrace: isRecorded, narrate: isRecorded },
      { calendar: createCalendar(), machineRandom, tamper: { envelope } },
      (activity) => this.note(activity),
    );
    this.sessions = new SessionReader(this.run, (node, request) => this.send(node, request), settings);
  }

  /** Runs `setup` and its background work, at least until `untilMs`, and starts to log changes. Returns any failure. */
  prepare(healMs: number, untilMs: number, isVaried: boolean): string | undefined {
    const { run } = this;
    if (!run.runUntil(() => this.collector.isSetUp, SETUP_MS_MAX))
      return this.failure() ?? `setup() did not return within an hour of simulated time: ${run.waitsOf(CLIENT)}`;
    run.runFor(Math.max(healMs, untilMs - run.nowMs));
    if (!this.isRecorded) for (const node of this.sqlNodes) this.sessions.watch(node);
    this.askOrThrow({ changes: 'start', skippedIds: isVaried ? VARIED_SKIPPED_IDS : 0 });
    return this.failure();
  }

  /** Lets the servers idle until `atMs`, and then undoes their changes. */
  idleUntil(atMs: number): 'done' | 'cannot-undo' {
    if (atMs <= this.run.nowMs) return 'done';
    this.run.runFor(atMs - this.run.nowMs);
    this.readChanges();
    const isRestored = this.restore();
    // A process that has failed is reported by the next trial.
    return isRestored || this.run.hasStopped ? 'done' : 'cannot-undo';
  }

  /** Skips one value of each random source, so that the servers get other values from now on than on other boots. */
  vary(): void {
    for (const random of this.randoms) random.uint32();
  }

  /** Starts to follow the servers' actors and files. The returned function stops that, and returns what has changed. */
  watchServers(): () => ServerChanges {
    this.hasAskedActors = false;
    const actors = this.servers.map((node) => watchActors(this.run, node));
    // Node loads the simulated machines itself. If vitest has transformed this file, an import would get other copies of their classes.
    const { watchFiles } = createRequire(import.meta.url)('./file-watch.js') as typeof FileWatch;
    const files = this.servers.map((node) => watchFiles(this.run, node));
    return () => {
      const writes = files.map((finish) => finish());
      return {
        changedActors: actors.flatMap((finish) => finish()),
        hasAskedActors: this.hasAskedActors,
        fileChanges: writes.flatMap(({ changes }) => changes),
        hasWrittenData: writes.some(({ hasWrittenData }) => hasWrittenData),
      };
    };
  }

  command(command: Command): void {
    this.send(CLIENT, command);
  }

  /**
   * Adds the databases' changes to the outcome.
   * @param accesses All statements since the last call, if they are known.
   */
  readChanges(accesses?: readonly Access[]): void {
    const isPlain = accesses !== undefined && this.plain.includeAll(accesses);
    this.askOrThrow({ changes: 'read', ...(isPlain && { isPlain }) });
    if (accesses !== undefined && !isPlain) this.plain.learn(accesses, this.collector.rows);
  }

  /** Returns false if only a new boot can restore the data, for example because the schema has changed. */
  restore(): boolean {
    const error = this.ask({ changes: 'undo' });
    if (this.run.hasStopped) return false;
    if (error !== undefined) this.onFailedRestore(error);
    return error === undefined;
  }

  /** The message of the violation that has stopped the run, such as a crashed process. */
  failure(): string | undefined {
    return this.run.hasStopped ? this.run.stop().violations[0]?.message : undefined;
  }

  /** Ends the run with the violation that `verdict` describes, unless a process has already failed. */
  fail(verdict: Verdict): RunResult {
    this.command({ observe: verdict });
    this.run.runFor(REPORT_MS_MAX);
    return this.run.stop();
  }

  private observe(record: ObservedRecord): void {
    if (record.observation.type === 'database-session') this.sessions.note(record.observation as ProbeReport);
    else this.collector.observe(record);
  }

  private askOrThrow(request: ChangeRequest): void {
    const error = this.ask(request);
    if (error !== undefined && !this.run.hasStopped) throw new InvalidRun(`cannot follow the changes of ${error}`);
  }

  /** Sends a request to the change log of each database, and waits for all. Returns the first error. */
  private ask(request: ChangeRequest): string | undefined {
    const { databases, collector } = this;
    for (const node of databases) this.send(node, request);
    this.run.runUntil(() => collector.reports.length === databases.length, REPORT_MS_MAX);
    const reports = collector.reports.splice(0);
    for (const node of databases) {
      const { error } = reports.find((report) => report.node === node) ?? { error: 'it does not reply' };
      if (error !== undefined) return `${node}: ${error}`;
    }
    return undefined;
  }

  private send(node: string, value: Command | ChangeRequest | ProbeRequest): void {
    this.run.send(addressOf(node, PROCESS_ACTOR), { type: 'message', value });
  }

  /** Passes the servers' messages to `onMessage`. It leaves out the client's own requests to a server, and their responses. */
  private note(activity: LoggedActivity): void {
    if (!isMessage(activity)) return;
    const ends = [activity.at.node, activity.peer];
    // An operation may also use a database directly.
    if (!ends.includes(CLIENT) || ends.some((node) => this.databases.includes(node))) this.onMessage?.(activity);
  }
}
