import { required } from '../../../runtime/assert.js';
import type { Client } from '../engines/engine.js';
import type { Image } from './data-folder.js';
import type { Lockstep } from './lockstep.js';
import { ServerError, type Query, type QueryResult, type Request, type Response, type Server } from './server.js';

const HISTORY_BYTES_MAX = 256 * 1024 * 1024;
const REQUEST_OVERHEAD_BYTES = 300;
const NO_EVENTS: Response = { events: [] };

/** Serves one run with a real server, starting from a template. */
export class RealServer implements Server {
  readonly version: string;
  /** The requests that led to the current data. The server is deterministic, so they can rebuild any earlier state. */
  private history: Request[] = [];
  private historyBytes = 0;
  /** The open connections, each with the server's id for it once the server has replied. */
  private readonly backends = new Map<number, number | undefined>();
  private client: Client | undefined;
  private isReleased = false;

  constructor(
    private readonly lockstep: Lockstep,
    private readonly template: Image,
  ) {
    this.version = lockstep.installation.version;
    lockstep.data.restore(template);
  }

  handle(request: Request): Response {
    try {
      if (request.kind === 'rewind') this.repeatUntil(request.toUs);
      this.remember(request);
      return this.apply(request);
    } catch (error) {
      if (!(error instanceof ServerError)) throw error;
      return { events: [], failure: { text: error.message, id: error.connection } };
    }
  }

  query(query: Query): QueryResult {
    if (this.isReleased) return { error: 'the run is over; query synchronously, before the check returns' };
    try {
      const client = (this.client ??= this.connect());
      if (query.kind === 'statement') return { value: client.query(query.statement, query.values) };
      const ids = new Map([...this.backends].map(([id, pid]) => [pid, id]));
      const rows = client.query(
        required(this.lockstep.installation.engine.sql, 'an SQL server').lockHoldersQuery,
        [],
      ) as { pid: number; holder: number }[];
      return { value: rows.map(({ pid, holder }) => [ids.get(pid) ?? 0, ids.get(holder) ?? 0]) };
    } catch (error) {
      if (!(error instanceof ServerError)) throw error;
      this.client = undefined;
      return { error: error.message };
    }
  }

  release(): void {
    if (!this.isReleased) this.lockstep.release();
    this.isReleased = true;
    this.history = [];
  }

  private apply(request: Request): Response {
    const { lockstep } = this;
    switch (request.kind) {
      case 'run':
        return this.track(lockstep.run(request));
      case 'start':
        this.backends.clear();
        lockstep.start(request.seed);
        break;
      case 'crash':
        lockstep.kill();
        lockstep.data.dropUnsyncedLog(request.keptPercent);
        break;
      case 'wipe':
        lockstep.data.restore(this.template);
        break;
      case 'rewind':
        this.stopAsReplica();
    }
    return NO_EVENTS;
  }

  private stopAsReplica(): void {
    const { lockstep } = this;
    const { saveCommand } = lockstep.installation.engine;
    try {
      if (lockstep.isRunning && saveCommand !== undefined) this.connect().query(saveCommand, []);
    } catch (error) {
      if (lockstep.isRunning) throw error;
    }
    lockstep.kill();
  }

  private track(response: Response): Response {
    for (const event of response.events) {
      if (event.kind === 'closed') this.backends.delete(event.id);
      if (event.kind === 'output' && !this.backends.has(event.id))
        this.backends.set(event.id, this.lockstep.installation.engine.sql?.sessionIdIn(event.bytes));
    }
    return response;
  }

  private remember(request: Request): void {
    this.historyBytes += REQUEST_OVERHEAD_BYTES;
    if (request.kind === 'run')
      for (const input of request.inputs) if (input.kind === 'input') this.historyBytes += input.bytes.length;
    if (this.historyBytes <= HISTORY_BYTES_MAX) this.history.push(request);
    else this.history = [];
  }

  private repeatUntil(atUs: number): void {
    if (this.historyBytes > HISTORY_BYTES_MAX)
      throw new ServerError('a failover cannot follow more than 256 MiB of requests; shorten the workload');
    this.history.length = this.history.findLastIndex((request) => request.kind === 'run' && request.atUs <= atUs) + 1;
    this.lockstep.data.restore(this.template);
    for (const request of this.history) this.apply(request);
  }

  private connect(): Client {
    const { lockstep } = this;
    const open = (): Client => lockstep.installation.engine.connect(lockstep.connect(), lockstep.params);
    try {
      return open();
    } catch (error) {
      if (!(error instanceof ServerError)) throw error;
      // The server may still be recovering, or the application may have used up its connections.
      lockstep.runAlone(
        [...this.backends.keys()].map((id) => ({ kind: 'end', id })),
        1_000_000,
      );
      return open();
    }
  }
}
