import { createRequire } from 'node:module';
import { addressOf } from '../../runtime/actor/address.js';
import type { Observation } from '../../runtime/actor/observation.js';
import type { CrashKind } from '../disk/index.js';
import type { DatabaseFault } from '../faults/world-control.js';
import type { Callback } from '../process/event-loop.js';
import { SimulatedMachine } from '../process/machine.js';
import { PROCESS_ACTOR } from '../process-nodes.js';
import { ANY_V6 } from '../process/addresses.js';
import { Network, type Endpoint } from '../process/net/network.js';
import type { DatabaseRecording } from '../run.js';
import type { Database, DatabaseFacts, LocalhostAttempt, MachineHost, PendingWork } from '../world/host/machine.js';
import { InvalidRun } from '../world/inputs/invalid-run.js';
import type { AccessRecord, TableUse } from '../races/access/records.js';
import { WrittenTables } from '../races/changes/mysql/written-tables.js';
import { ChangeTracker } from '../races/changes/change-tracker.js';
import { SessionProbes, type ProbeRequest } from '../races/changes/session-probes.js';
import type { Engine } from './engines/engine.js';
import { ENGINES } from './engines/installation.js';
import type * as Footprints from '../races/footprints/access-logs.js';
import { jobSearch, NO_JOBS } from './job-search.js';
import { localhostAdvice } from './localhost-advice.js';
import type { LockRecord } from './narration.js';
import type { DatabaseParams } from './params.js';
import { RecordedServer, Recorder } from './recording.js';
import {
  OUTPUT_BYTES_MAX,
  type Input,
  type Request,
  type Response,
  type Server,
  type ServerEvent,
} from './server/server.js';
import { Session } from './session.js';
import { StatementDelays } from './statement-delays.js';

const SYNC_US = { min: 200, max: 3_000 };
/** Production servers probe far later. With this value, a dead client's locks are released before a run ends. */
const KEEP_ALIVE_SECONDS = 10;
/** A server's timers keep firing for this long after its last input, so that it can finish syncing in the background. */
const SETTLE_US = 2_500_000;

/** The machine of a database node. It passes bytes between simulated sockets and the server. */
export class DatabaseMachine extends SimulatedMachine implements Database {
  readonly database: Database = this;
  refusal: InvalidRun | undefined;
  private readonly engine: Engine;
  private readonly server: Server;
  private readonly sessions = new Map<number, Session>();
  /** The sessions that may have something to read or write. */
  private readonly changed = new Set<Session>();
  private readonly delays = new StatementDelays();
  private readonly writtenTables = new WrittenTables();
  private inputs: Input[] = [];
  private lastSessionId = 0;
  private isRunning = false;
  private hasStarted = false;
  private hasCrashed = false;
  private hasRefusedLogin = false;
  private hasNarrated = false;
  private serverDueUs = Infinity;
  private settledUs = 0;
  private timer: Callback | undefined;
  private lockWaits: readonly string[] | undefined;
  /** The sessions of the simulator itself, each with the reader of its output. */
  private readonly ownSessions = new Map<number, (bytes: string) => void>();
  /** The latest search for jobs. */
  private search: { reply: string } | undefined;
  private tracker: ChangeTracker | undefined;
  private sessionProbes: SessionProbes | undefined;
  private catalog: unknown;
  private accessLogs: Footprints.AccessLogs | undefined;

  constructor(
    host: MachineHost,
    private readonly params: DatabaseParams,
    private readonly unrecorded: Server,
  ) {
    super(host);
    this.engine = ENGINES[params.kind];
    this.server = host.isTraced ? new Recorder(unrecorded) : unrecorded;
  }

  override boot(): void {
    this.isRunning = true;
    this.ask({ kind: 'start', seed: this.random('database-start').uint32() });
    this.runServer([]);
    this.hasStarted = true;
    const accept = (endpoint: Endpoint): void => this.accept(endpoint);
    this.device(Network).listen({ address: ANY_V6, port: this.params.port, isV6Only: false, accept });
  }

  override turn(context: Parameters<SimulatedMachine['turn']>[0], work: () => void): void {
    super.turn(context, () => {
      this.hasNarrated = false;
      work();
      if (this.isRunning) this.exchange();
      if (this.hasNarrated) this.narrate({ type: 'process-callback', cause: this.engine.name, lines: [] });
    });
  }

  override narrate(record: Observation): void {
    this.hasNarrated = true;
    super.narrate(record);
  }

  override crash(kind: CrashKind): void {
    const bias = this.host.diskFaults().crashBias?.bytes;
    const drawn = Math.min(100, Math.max(0, this.random('database-crash').between(-200, 200)));
    const keptPercent = kind === 'process' || bias === 'all' ? 100 : bias === 'none' ? 0 : drawn;
    this.ask({ kind: 'crash', keptPercent });
    super.crash(kind);
    this.hasCrashed = true;
    this.isRunning = false;
    this.timer = undefined;
    this.inputs = [];
    this.settledUs = 0;
    this.sessions.clear();
    this.changed.clear();
  }

  override wipeDisk(): void {
    this.ask({ kind: 'wipe' });
  }

  override waits(): readonly string[] {
    if (![...this.sessions.values()].some(({ waitsForLock }) => waitsForLock)) return [];
    const describe = (id: number): string => {
      const session = this.sessions.get(id);
      return session === undefined ? 'another process' : `a session of ${session.client} (${session.statement})`;
    };
    this.lockWaits ??= ((this.server.query({ kind: 'lock-holders' }).value ?? []) as [number, number][]).map(
      ([waiter, holder]) => `${describe(waiter)} waits for a lock held by ${describe(holder)}`,
    );
    return [...new Set(this.lockWaits)];
  }

  inject(fault: DatabaseFault): void {
    const { host } = this;
    if (fault.kind === 'failover') {
      // The replica's data replaces what the crash left.
      this.hasCrashed = false;
      return void this.ask({ kind: 'rewind', toUs: host.timeAfterUs(0) - fault.lagUs });
    }
    if (fault.kind === 'delay') return this.delays.add(fault.name, fault.delay);
    const held = this.delays.remove(fault.name);
    if (held === undefined) return;
    this.changed.add(held);
    host.send(addressOf(host.node, PROCESS_ACTOR), { type: 'system' });
  }

  searchForJobs(afterUs: number): void {
    if (this.lastSessionId === 0) return;
    const afterMs = Math.floor((afterUs - this.runAheadUs + this.wallUs - this.nowUs) / 1000);
    const bytes = jobSearch(this.params, afterMs)
      .map((part) => part.toString('latin1'))
      .join('');
    const search = (this.search = { reply: '' });
    this.openOwnSession((output) => (search.reply += output))(bytes);
  }

  override receiveMessage(value: unknown): void {
    if ('probe' in Object(value)) {
      this.sessionProbes ??= new SessionProbes(this.params.kind, (report) => this.observe(report));
      return void this.inputs.push(...this.sessionProbes.start(value as ProbeRequest, this.sessions.values()));
    }
    this.tracker ??= new ChangeTracker(this, this.params, this.writtenTables, (onOutput) =>
      this.openOwnSession(onOutput),
    );
    this.tracker.receive(value);
  }

  override pendingWork(): PendingWork {
    return { ...super.pendingWork(), mayHoldJobs: this.search?.reply.includes(NO_JOBS) === false };
  }

  query(statement: string, parameters: readonly unknown[]): unknown {
    if (typeof statement !== 'string' || !Array.isArray(parameters))
      throw new TypeError(`query() needs a node, a string and a list, as in ${this.engine.exampleQuery}`);
    const values = parameters.map((value) => this.engine.encodeParameter(value));
    const { value, error } =
      this.unlessRefused(() => this.server.query({ kind: 'statement', statement, values })) ?? {};
    if (error !== undefined) throw new Error(`the query on ${this.host.node} failed: ${error}`);
    return value;
  }

  advice(attempts: readonly LocalhostAttempt[]): string | undefined {
    const { node } = this.host;
    if (this.hasRefusedLogin) return `${node} refused a login: ${this.engine.loginAdvice(this.params)}`;
    const loss = this.hasCrashed ? this.engine.crashAdvice?.(this.params.settings) : undefined;
    return localhostAdvice(node, this.params, attempts) ?? (loss && `${node} ${loss}`);
  }

  recording(): DatabaseRecording | undefined {
    // A replay may ask for the lock holders although this run did not.
    if (this.server instanceof Recorder) this.waits();
    return this.server instanceof Recorder ? this.server.recording() : undefined;
  }

  facts(): DatabaseFacts {
    const { unrecorded, params } = this;
    if (params.kind !== 'redis' && !(unrecorded instanceof RecordedServer)) {
      const query = {
        kind: 'statement',
        statement: loadFootprints().AccessLogs.catalogQueries[params.kind],
        values: [],
      } as const;
      this.catalog ??= unrecorded.query(query).value;
    }
    return { catalog: this.catalog, wallAheadUs: this.wallUs - this.nowUs - this.runAheadUs };
  }

  accessLog(...args: Parameters<Database['accessLog']>): ReturnType<Database['accessLog']> {
    return (this.accessLogs ??= new (loadFootprints().AccessLogs)()).take(...args);
  }

  release(): void {
    this.server.release();
  }

  private openOwnSession(onOutput: (bytes: string) => void): (bytes: string) => void {
    const id = ++this.lastSessionId;
    this.ownSessions.set(id, onOutput);
    this.inputs.push({ kind: 'open', id });
    return (bytes) => {
      this.inputs.push({ kind: 'input', id, bytes });
      this.host.send(addressOf(this.host.node, PROCESS_ACTOR), { type: 'system' });
    };
  }

  private accept(endpoint: Endpoint): void {
    const session = new Session(++this.lastSessionId, endpoint, this, this.params.kind);
    const runEvents = (): void => void this.changed.add(session);
    endpoint.owner = { runEvents, scheduleEvents: () => void this.loop.after(0, 'socket', runEvents) };
    const [, count = KEEP_ALIVE_SECONDS, unit] =
      /^(\d+) *(min|h)?/.exec(this.params.settings[this.engine.keepAliveSetting] ?? '') ?? [];
    const { connection } = endpoint;
    connection.keepAliveUs = Number(count) * (unit === 'h' ? 3600 : unit ? 60 : 1) * 1e6 || Infinity;
    // A client that dies right after a reply is never probed, because the reply is still being retransmitted.
    connection.transferTimeoutUs = Math.min(connection.transferTimeoutUs, 2 * connection.keepAliveUs);
    this.sessions.set(session.id, session);
    this.inputs.push({ kind: 'open', id: session.id });
  }

  private exchange(): void {
    const { changed, delays } = this;
    for (const session of changed) {
      if (!this.sessions.has(session.id)) changed.delete(session);
      else if (!delays.holds(session)) this.readFrom(session);
    }
    for (const session of changed)
      if (!delays.holds(session))
        this.inputs.push(...(this.sessionProbes?.takeInputs(session) ?? session.takeInputs()));
    const inputs = this.inputs.splice(0);
    // The timers that were skipped must fire first, for example to expire keys.
    if (this.serverDueUs <= this.nowUs && (inputs.length > 0 || this.needsTimers())) this.runServer([]);
    if (inputs.length > 0) this.runServer(inputs);
    for (const session of changed) {
      session.flush();
      if (session.isOver) this.sessions.delete(session.id);
    }
    changed.clear();
    this.setServerTimer();
  }

  private readFrom(session: Session): void {
    const statements = session.receive();
    session.needsTimers ||= statements.some((name) => this.engine.waitsForTimers(name));
    for (const released of this.delays.arrive(session, statements)) {
      // It must be visited again, because more of its bytes may have arrived.
      this.changed.delete(released);
      this.changed.add(released);
    }
  }

  /** An idle Redis would otherwise take ten steps per second. */
  private needsTimers(): boolean {
    if (this.serverDueUs <= this.settledUs || !this.engine.maySkipTimers(this.params.settings)) return true;
    return [...this.sessions.values()].some(({ needsTimers }) => needsTimers);
  }

  private setServerTimer(): void {
    const delayUs = this.isRunning && this.needsTimers() ? this.serverDueUs - this.nowUs : Infinity;
    if (delayUs === Infinity) return this.timer && this.loop.cancel(this.timer);
    if (this.timer === undefined) this.timer = this.loop.after(delayUs, 'database', () => undefined);
    else this.loop.reschedule(this.timer, delayUs);
  }

  private runServer(inputs: readonly Input[]): void {
    const { host, nowUs, wallUs, hasStarted } = this;
    if (!this.isRunning) return;
    // The first start takes no time, because a test assumes that its database is up.
    const { extraLatencyUs = 0, stalled = false } = hasStarted ? host.diskFaults() : {};
    const { events, dueUs } = this.ask({
      ...{ kind: 'run', inputs, nowUs, wallUs, atUs: host.timeAfterUs(0), isDiskStalled: stalled },
      seed: this.random('database').uint32(),
      syncUs: hasStarted ? [SYNC_US.min + extraLatencyUs, SYNC_US.max + extraLatencyUs] : [0, 0],
    });
    this.serverDueUs = dueUs ?? Infinity;
    if (inputs.length + events.length > 0 || stalled || this.settledUs === 0)
      this.settledUs = Math.max(this.settledUs, nowUs + SETTLE_US + extraLatencyUs);
    for (const event of events) this.take(event);
  }

  private take(event: ServerEvent): void {
    if (event.kind === 'sync' && this.sessions.size > 0)
      return this.report({ type: 'file:sync', subject: 'its log', resource: `the log of ${this.host.node}` });
    if (event.kind === 'output') this.ownSessions.get(event.id)?.(event.bytes);
    const session = this.sessions.get(event.id);
    if (session === undefined) return;
    this.changed.add(session);
    if (event.kind === 'tables') return this.noteTables(session, event.tables);
    if (event.kind === 'closed') return session.serverClosed();
    if (event.kind === 'output')
      return this.passOn(session, this.sessionProbes?.forClient(session, event.bytes) ?? event.bytes);
    session.waitsForLock = event.kind === 'lock-wait';
    if (session.waitsForLock) session.report('lock:wait');
    const holder = event.kind === 'lock-wait-end' ? this.sessions.get(event.holder)?.label : undefined;
    const type = session.waitsForLock ? 'database-wait' : 'database-wait-end';
    this.narrate({ type, connection: session.label, ...(holder !== undefined && { holder }) } satisfies LockRecord);
  }

  private noteTables(session: Session, tables: readonly TableUse[]): void {
    this.writtenTables.open(session.id, tables);
    if (tables.some(({ mode }) => mode === 'define')) this.catalog = undefined;
    if (this.isNarrated || this.host.narratesAccesses())
      this.narrate({ type: 'database-tables', connection: session.label, tables } satisfies AccessRecord);
  }

  private passOn(session: Session, bytes: string): void {
    if (bytes === '') return;
    if (this.catalog !== undefined && this.engine.sql?.mayChangeSchema(bytes, session.statement))
      this.catalog = undefined;
    this.writtenTables.reply(session, bytes, Math.floor(this.wallUs / 1000));
    this.hasRefusedLogin ||= this.engine.refusesLogin(bytes, session.statement);
    if (session.unsentBytes <= OUTPUT_BYTES_MAX) session.send(bytes);
    else this.fail('the client does not read the replies, and too many have piled up', session);
  }

  private ask(request: Request): Response {
    const response = this.unlessRefused(() => this.server.handle(request)) ?? { events: [] };
    const { failure } = response;
    if (failure !== undefined) this.fail(failure.text, this.sessions.get(failure.id));
    return response;
  }

  /** An error that was thrown here would count as a bug in the scenario, so it is kept until the run has stopped. */
  private unlessRefused<T>(call: () => T): T | undefined {
    try {
      return call();
    } catch (error) {
      if (!(error instanceof InvalidRun)) throw error;
      this.refusal ??= new InvalidRun(`${this.host.node}: ${error.message}`);
      return void this.fail(error.message, undefined);
    }
  }

  private fail(text: string, session: Session | undefined): void {
    this.isRunning = false;
    const culprit = session?.statement === undefined ? '' : `${session.statement} from ${session.client}: `;
    this.host.fail('database-failed', culprit + text);
  }
}

function loadFootprints(): typeof Footprints {
  return createRequire(import.meta.url)('../races/footprints/access-logs.js') as typeof Footprints;
}
