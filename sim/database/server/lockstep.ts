import { Buffer } from 'node:buffer';
import { reportCompile } from '../../process/host/thread-control.js';
import type { TableUse } from '../../races/access/records.js';
import type { Channel, Installation } from '../engines/engine.js';
import type { DatabaseParams } from '../params.js';
import type { DataFolder } from './data-folder.js';
import { frame, type Reply } from './frames.js';
import {
  OUTPUT_BYTES_MAX,
  ServerError,
  type Input,
  type Response,
  type RunRequest,
  type ServerEvent,
} from './server.js';
import { Supervisor } from './supervisor.js';

/** Servers take a monotonic time of zero for "never". */
const UPTIME_US = 1_000_000;
const NEVER_US = 2 ** 52;
/** A day before the earliest time at which a seed starts. */
const INIT_WALL_US = Date.UTC(2023, 11, 31) * 1000;
const OWN_WAIT_MAX_US = 60_000_000;
/** A server is stuck if it uses less than `cpuMs` during this many reports, which come every 100 ms. */
const STUCK = { reports: 300, cpuMs: 100 };
const INIT_CPU_LIMIT_MS = 60_000;

/** A real server that runs only when it is told to. Its methods throw `ServerError` if it exits or has to be stopped. */
export class Lockstep {
  isRunning = false;
  wallUs = INIT_WALL_US;
  /** The last table that the server has reported, for the self-test. */
  lastTable: TableUse | undefined;
  private nowUs = 0;
  private dueUs = Infinity;
  /** The simulator's own connections have negative ids. */
  private lastOwnId = 0;
  private readonly supervisor: Supervisor;

  /** @param isInit Whether it builds a template, which may take long. */
  constructor(
    readonly installation: Installation,
    readonly params: DatabaseParams,
    private readonly isInit = false,
  ) {
    this.supervisor = Supervisor.acquire(installation.binary, installation.engine.library);
  }

  get data(): DataFolder {
    return this.supervisor.data;
  }

  start(seed: number): void {
    const { engine, binary } = this.installation;
    const strings = [
      engine.socket,
      engine.logPattern,
      binary,
      ...engine.commandLine(this.params.settings, this.installation),
    ];
    this.supervisor.send([frame('start', seed, Buffer.from(`${strings.join('\0')}\0`))]);
    this.isRunning = true;
    this.nowUs = 0;
  }

  run({ inputs, nowUs, wallUs, seed, syncUs, isDiskStalled }: Omit<RunRequest, 'kind' | 'atUs'>): Response {
    this.nowUs = nowUs;
    this.wallUs = wallUs;
    const numbers = Float64Array.of(nowUs + UPTIME_US, wallUs, seed, ...syncUs, Number(isDiskStalled));
    this.supervisor.send([
      ...inputs.map((input) => frame(input.kind, input.id, Buffer.from('bytes' in input ? input.bytes : '', 'latin1'))),
      frame('run', 0, new Uint8Array(numbers.buffer)),
    ]);
    if (this.isInit) reportCompile(1);
    const events = this.collect(inputs.at(-1)?.id ?? 0);
    if (!this.isRunning) throw new ServerError(`${this.installation.version} exited: ${this.supervisor.logTail()}`);
    return { events, ...(this.dueUs < Infinity && { dueUs: this.dueUs }) };
  }

  kill(): void {
    this.isRunning = false;
    this.supervisor.killServer();
  }

  /** Stops the server cleanly, so that its next start needs no recovery. */
  shutDown(): void {
    this.supervisor.send([frame('interrupt')]);
    try {
      this.runUntil([], () => false);
    } catch (error) {
      if (this.isRunning) throw error;
    }
  }

  /** Runs the server outside the simulation, with a perfect disk. */
  runAlone(inputs: readonly Input[], afterUs = 0): readonly ServerEvent[] {
    const clocks = { nowUs: this.nowUs + afterUs, wallUs: this.wallUs + afterUs };
    return this.run({ inputs, ...clocks, seed: 0, syncUs: [0, 0], isDiskStalled: false }).events;
  }

  /** Opens a connection for the simulator itself. The server's clock advances while that connection waits. */
  connect(): Channel {
    if (!this.isRunning) this.start(0);
    this.runAlone([]);
    const id = --this.lastOwnId;
    const opening: Input[] = [{ kind: 'open', id }];
    return (request, parse) => {
      let received = '';
      let result: ReturnType<typeof parse>;
      this.runUntil([...opening.splice(0), { kind: 'input', id, bytes: request.toString('latin1') }], (event) => {
        if (event.id === id && event.kind === 'closed') throw new ServerError('the server closed the connection');
        if (event.id !== id || event.kind !== 'output') return false;
        received += event.bytes;
        return (result = parse(Buffer.from(received, 'latin1'))) !== undefined;
      });
      return result!;
    };
  }

  disconnect(): void {
    this.runAlone([{ kind: 'end', id: this.lastOwnId }]);
  }

  release(): void {
    this.supervisor.release();
  }

  private runUntil(inputs: readonly Input[], isLast: (event: ServerEvent) => boolean): void {
    const limitUs = this.nowUs + OWN_WAIT_MAX_US;
    for (
      let events = this.runAlone(inputs);
      !events.some(isLast);
      events = this.runAlone([], this.dueUs - this.nowUs)
    ) {
      if (this.dueUs > limitUs)
        throw new ServerError('there was no reply within 60 simulated seconds; another session may hold a lock');
    }
  }

  /** Returns each connection's output in one piece, because the pieces in which it arrives depend on the kernel. */
  private collect(lastId: number): readonly ServerEvent[] {
    const [events, closings]: [ServerEvent[], ServerEvent[]] = [[], []];
    const outputs = new Map<number, string>();
    const watch = this.watchdog(lastId);
    let outputBytes = 0;
    const flush = (id: number): void => {
      const bytes = outputs.get(id);
      if (bytes !== undefined) events.push({ kind: 'output', id, bytes: this.installation.engine.filterOutput(bytes) });
      outputs.delete(id);
    };
    for (;;) {
      const reply = this.supervisor.receive();
      const { kind, id, body } = reply;
      if (kind === 'done') {
        this.dueUs = body.readDoubleLE() >= NEVER_US ? Infinity : body.readDoubleLE() - UPTIME_US;
        for (const to of outputs.keys()) flush(to);
        return [...events, ...closings];
      }
      if (kind === 'output') {
        outputs.set(id, (outputs.get(id) ?? '') + body.toString('latin1'));
        outputBytes += body.length;
        if (outputBytes > OUTPUT_BYTES_MAX) this.abort('the reply is larger than 128 MiB; ask for less data', id);
      } else if (kind === 'tables') {
        // The earlier output shows which statement of a pipeline has opened them.
        flush(id);
        const tables = tablesIn(body, this.params.database);
        this.lastTable = tables.at(-1);
        events.push({ kind, id, tables });
      } else if (kind === 'busy') watch(reply);
      else if (kind === 'exited') this.isRunning = false;
      else if (kind === 'lock-wait-end') events.push({ kind, id, holder: body.readDoubleLE() });
      else if (kind === 'closed') closings.push({ kind, id });
      else if (kind === 'lock-wait' || kind === 'sync') events.push({ kind, id });
    }
  }

  /** It counts CPU time, so that a busy machine does not set it off. */
  private watchdog(lastId: number): (report: Reply) => void {
    const limitMs = Math.max(this.params.cpuLimitMs, this.isInit ? INIT_CPU_LIMIT_MS : 0);
    const lastMsByPid = new Map<number, number>();
    let [reports, usedMs, checkedMs] = [0, 0, 0];
    return ({ id, body }) => {
      const [pid, totalMs] = [body.readDoubleLE(0), body.readDoubleLE(8)];
      usedMs += Math.max(0, totalMs - (lastMsByPid.get(pid) ?? totalMs));
      lastMsByPid.set(pid, totalMs);
      if (this.isInit) reportCompile(1);
      if (usedMs > limitMs)
        this.abort(`stopped after ${limitMs} ms of CPU time; unless it is endless, raise cpuLimitMs`, id || lastId);
      if (++reports % STUCK.reports !== 0) return;
      if (usedMs - checkedMs < STUCK.cpuMs)
        this.abort('the server waits for something that is not simulated; try it without extensions', id || lastId);
      checkedMs = usedMs;
    };
  }

  private abort(message: string, connection: number): never {
    this.supervisor.close();
    throw new ServerError(message, connection);
  }
}

/** Reads the notes of `native/mariadb-plugin.c`. */
function tablesIn(notes: Buffer, mainDatabase: string): readonly TableUse[] {
  return Array.from(
    notes.toString().matchAll(/(.)(\d)([^\0]*)\0([^\0]*)\0/g),
    ([, mode, level, database, table = '']) => ({
      name: database === mainDatabase ? table : `${database}.${table}`,
      mode: mode === 'r' ? 'read' : mode === 'w' ? 'write' : 'define',
      isolation: Number(level),
    }),
  );
}
