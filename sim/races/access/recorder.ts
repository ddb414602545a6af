// Builds the access log of a run from its *narration records*: the events that simulated processes report, such as a socket
// write or the start of a request (`records.ts`).
//
// `add` files each record. Then `Connection` decodes the bytes into calls, `Works` finds their owners, and `addTransactions`
// groups them. One recorder can serve many trials, so open connections and unanswered requests carry over to the next `take`.
import type { ObservedRecord } from '../../../runtime/actor/observation.js';
import { withoutIds } from '../../faults/aiming/activity.js';
import { firstOf } from '../../../runtime/collections/lists.js';
import { required } from '../../../runtime/assert.js';
import type { Access, AccessLog, Moment, Work } from './access.js';
import { callerOf, findWrappers, type Wrappers } from './callers.js';
import type { Call } from './call.js';
import { Connection } from './connection.js';
import { addLockHolders } from './lock-holders.js';
import { recordKey, type AccessRecord, type Origin, type RequestRecord, type SocketEvent } from './records.js';
import { addTransactions, type Footprint, type Mutable } from './transactions.js';
import { findUncertain, type Batch } from './uncertain-owners.js';
import { displayed, hostsOf, type Command } from './wire/exchange.js';
import { Numbering, Works, type Owned } from './works.js';

/** A query parameter such as `?token=…`, whose value must not appear in a report. */
const SECRET_PARAMETER = /([?&][\w-]{0,40}(?:token|key|secret|pass|auth|sig)[\w-]{0,40}=)[^&]*/gi;

type FootprintOf = (call: Call, command: Command) => Footprint;

/** A request or a job that a process has started to handle. */
interface Request {
  /** It gets its id in `numberRequests`, once the order of all requests is known. */
  readonly work: Mutable<Omit<Work, 'id'>>;
  readonly isHttp: boolean;
  /** The order in which the client issued it. Unlike the order of arrival, the network does not change it. */
  readonly issued: number;
  /** The `recordKey` of the request for which its sender was working. */
  readonly parentKey?: string | undefined;
  /** The origin of the last write of its response. */
  response?: Origin | undefined;
}

/** A connection on which one process sends requests to another, as opposed to a connection to a database. */
interface Inbound {
  /** The id of the client's first write since the last response. It becomes `Request.issued`. */
  issued?: number | undefined;
  /** The `recordKey` of the request for which the client made its latest write. It becomes `Request.parentKey`. */
  parentKey?: string;
  /** `issued` of the latest request. A request that is pipelined behind it has no write of its own, and reuses this. */
  lastIssued?: number;
  /** The request that the server's writes respond to. */
  request?: Request | undefined;
}

export class AccessRecorder {
  /** The last `Moment.order` that was assigned. */
  private lastMomentOrder = 0;
  private connections: Connection[] = [];
  /** By connection name, for each side. A restarted node can reuse a name, so each side keeps the one it opened last. */
  private readonly open = { client: new Map<string, Connection>(), server: new Map<string, Connection>() };
  private readonly sessionCounts = new Map<string, number>();
  private readonly inbound = new Map<string, Inbound>();
  /** The times at which a queue in memory served several requests together. */
  private readonly batches: Batch[] = [];
  // These four are keyed by `recordKey`, which is a node and a record's id.
  private readonly requests = new Map<string, Request>();
  /** For each promise that a driver settled: the origin of the code that created it. */
  private readonly settled = new Map<string, Origin>();
  /** For each result that a queue in memory delivered: the request whose task the queue ran next. */
  private readonly queued = new Map<string, number>();
  /** The callers that are still waiting for a connection from a pool. */
  private readonly poolWaits = new Map<string, { node: string; origin: Origin; since: Moment }>();

  /** @param databases The ids of the database nodes. */
  constructor(private readonly databases: ReadonlySet<string>) {}

  /** Takes the records since the last call, and returns their accesses. Ids start afresh with each call. */
  take(records: readonly ObservedRecord[], footprintOf: FootprintOf): AccessLog {
    for (const record of withCorrectedOrigins(records)) this.add(record);
    const requestWorks = this.numberRequests();
    const workOf = (key: string): Work => required(requestWorks.get(key), 'the work of a request');

    // Decide whose each statement is.
    const works = new Works(requestWorks, this.settled, this.queued);
    const statements = this.takeStatements(works, footprintOf);
    const sent = statements.map(({ owned }) => owned);
    const wrappers = findWrappers(sent);
    const responses = new Map([...this.requests].map(([key, { response }]) => [workOf(key), response]));
    const uncertain = findUncertain(sent, works, responses, this.batches.splice(0));

    // Turn the statements into accesses.
    const numbering = new Numbering();
    const entries = statements.map(({ owned, footprint }) => {
      const id = numbering.next(`${owned.work.id}: ${owned.shape}`);
      const access = { id, ...accessOf(owned, footprint, wrappers) };
      if (uncertain.has(owned)) access.mayBeQueued = true;
      return { access, call: owned.call, footprint };
    });
    addTransactions(entries);
    addLockHolders(entries);
    const accesses = entries.map(({ access }) => access);

    // List the works and sessions. Code that is stuck on a pool may have sent no statement. Its work is listed anyway, so
    // that a report can name it.
    const waiting = [...this.poolWaits.values()].map(({ node, origin, since }) =>
      Object.assign(works.waiting(node, origin, since), {
        waitsForPool: { since, ...callerOf(node, origin, wrappers) },
      }),
    );
    const served = [...this.requests].filter(([, { isHttp }]) => isHttp).map(([key]) => workOf(key));
    const all = new Set([...served, ...accesses.map(({ work }) => work), ...waiting]);
    const sessions = this.connections.map(({ session: id, database, opened, ended, isCut }) => ({
      id,
      database,
      opened,
      ...(ended && { ended }),
      ...(isCut && { isCut }),
    }));
    this.forgetFinished();
    return { accesses, works: [...all].sort((a, b) => a.started.order - b.started.order), sessions };
  }

  /**
   * Decodes the traffic, and gives each statement an owner. A driver's own request, such as a login, counts only if it waited
   * for a lock.
   */
  private takeStatements(works: Works, footprintOf: FootprintOf): readonly { owned: Owned; footprint: Footprint }[] {
    const calls = this.connections.flatMap((connection) => connection.take());
    const statements: { owned: Owned; footprint: Footprint }[] = [];
    for (const call of calls.sort((a, b) => a.sent.order - b.sent.order)) {
      const { command, isRoutine } = call.exchange;
      if (command === undefined || (isRoutine && !call.wait)) works.addRoutine(call);
      else {
        const footprint = footprintOf(call, command);
        statements.push({ owned: works.add(call, command.shape, footprint.queue), footprint });
      }
    }
    return statements;
  }

  private add({ node, step, atUs, observation }: ObservedRecord): void {
    const record = observation as AccessRecord;
    const now = (): Moment => ({ step: `${node}:${step}`, atUs, order: ++this.lastMomentOrder });
    const { client, server } = this.open;
    switch (record.type) {
      case 'process-socket':
        if (this.databases.has(hostsOf(record.connection).server)) return this.addTraffic(node, record, now());
        return this.addInbound(node, record, now());
      case 'process-request':
        return this.addRequest(node, record, now());
      case 'process-response':
        return this.endRequest(recordKey(node, record.id), now());
      case 'process-settled':
        this.settled.set(recordKey(node, record.id), record.origin);
        return client.get(record.connection)?.settle(record);
      case 'process-queued':
        return void this.queued.set(recordKey(node, record.delivered), record.request);
      case 'process-batch':
        return void this.batches.push({ ...record, node });
      case 'process-pool':
        if (record.origin === undefined) return void this.poolWaits.delete(recordKey(node, record.id));
        return void this.poolWaits.set(recordKey(node, record.id), { node, origin: record.origin, since: now() });
      case 'database-tables':
        return server.get(record.connection)?.useTables(record.tables);
      case 'database-wait':
        return server.get(record.connection)?.startWait();
      case 'database-wait-end':
        return server.get(record.connection)?.endWait(record.holder && server.get(record.holder)?.session);
    }
  }

  private addTraffic(node: string, record: SocketEvent, moment: Moment): void {
    const { event, side, connection: name } = record;
    const { open, sessionCounts } = this;
    // The client reports `connect`. The server reports `open` when it accepts the connection.
    if (event === 'connect') {
      sessionCounts.set(node, (sessionCounts.get(node) ?? 0) + 1);
      const connection = new Connection(name, `${node}#${sessionCounts.get(node)}`, moment);
      open.client.set(name, connection);
      this.connections.push(connection);
    } else if (event === 'open') {
      const connection = open.client.get(name);
      if (connection !== undefined) open[side].set(name, connection);
    } else open[side].get(name)?.add(record, moment);
  }

  /** Follows the writes on a connection between processes, to learn when each request was issued and answered. */
  private addInbound(node: string, record: SocketEvent, moment: Moment): void {
    const { event, side, connection, id, origin, forRequest } = record;
    if (event === 'connect') this.inbound.set(connection, { issued: id });
    if (event === 'close' && side === 'server') this.inbound.delete(connection);
    const inbound = this.inbound.get(connection);
    if (event !== 'write' || inbound === undefined) return;
    if (side === 'client') {
      inbound.issued ??= id;
      inbound.parentKey = recordKey(node, forRequest);
    } else if (inbound.request !== undefined) {
      inbound.request.work.ended = moment;
      inbound.request.response = origin;
      inbound.issued = undefined;
    }
  }

  private endRequest(key: string, moment: Moment): void {
    const request = this.requests.get(key);
    if (request !== undefined) request.work.ended = moment;
  }

  /** A record without a connection stands for a job. */
  private addRequest(node: string, { id, connection, label, isStream }: RequestRecord, started: Moment): void {
    if (connection === undefined) {
      const work = { kind: 'job', label: displayed(required(label, 'the label of a job')), node, started } as const;
      return void this.requests.set(recordKey(node, id), { work, isHttp: false, issued: id });
    }
    const inbound = this.inbound.get(connection) ?? {};
    const shown = displayed(
      label?.replaceAll(SECRET_PARAMETER, '$1***') ?? `message from ${hostsOf(connection).client}`,
    );
    const work = { kind: 'request', label: shown, node, connection, started } as const;
    const issued = inbound.issued ?? inbound.lastIssued ?? 0;
    // The writes of streams are mixed, so the latest one says nothing about this request.
    const request = { work, isHttp: label !== undefined, issued, parentKey: isStream ? undefined : inbound.parentKey };
    // Streams share their connection, so a write may be for any of them. A `process-response` record ends them instead.
    inbound.request = isStream ? undefined : request;
    inbound.lastIssued = request.issued;
    this.requests.set(recordKey(node, id), request);
  }

  /** Gives each request its id, such as `client POST /orders #2`. Returns copies, which later records do not change. */
  private numberRequests(): ReadonlyMap<string, Work> {
    const numbering = new Numbering();
    const works = new Map<string, Mutable<Work>>();
    for (const [key, { work }] of [...this.requests].sort(([, a], [, b]) => a.issued - b.issued)) {
      const sender = hostsOf(work.connection ?? work.node).client;
      const route = withoutIds(firstOf(work.label.split('?')));
      works.set(key, { id: numbering.next(`${sender} ${route}`), ...work });
    }
    for (const [key, work] of works) {
      const parent = works.get(this.requests.get(key)?.parentKey ?? '');
      if (parent !== undefined) work.parent = parent;
    }
    return works;
  }

  private forgetFinished(): void {
    this.settled.clear();
    this.queued.clear();
    this.poolWaits.clear();
    this.connections = this.connections.filter(({ ended }) => ended === undefined);
    for (const open of Object.values(this.open)) for (const [name, { ended }] of open) if (ended) open.delete(name);
    for (const [key, request] of this.requests) {
      const { ended, connection } = request.work;
      const awaitsResponse = !ended && connection !== undefined && this.inbound.get(connection)?.request === request;
      if (!awaitsResponse) this.requests.delete(key);
    }
  }
}

/** The tracer may learn only later for whom a queue in memory sent a statement. This applies its `process-origin` records. */
function withCorrectedOrigins(records: readonly ObservedRecord[]): readonly ObservedRecord[] {
  const origins = new Map<string, Origin>();
  for (const { node, observation } of records) {
    const record = observation as AccessRecord;
    if (record.type === 'process-origin') origins.set(recordKey(node, record.id), record.origin);
  }
  return records.map((record) => {
    const { node, observation } = record;
    const origin = observation['origin'] && origins.get(recordKey(node, observation['id'] as number));
    return origin ? { ...record, observation: { ...observation, origin } } : record;
  });
}

function accessOf({ call, shape, work }: Owned, footprint: Footprint, wrappers: Wrappers): Mutable<Omit<Access, 'id'>> {
  const { touches, expiry, isRandom, sessionChanges = [], writingFunction, readsSnapshot, commitsAtStart } = footprint;
  const { connection, exchange, offset, sent, started, wait, reply } = call;
  const { node, database, session, name } = connection;
  const { text } = exchange.request;
  const { text: result = '', isEmpty = false, checksum = 0, errorCode } = exchange.reply ?? {};
  return {
    work,
    database,
    session,
    connection: name,
    offset,
    text,
    shape,
    sent,
    touches,
    ...callerOf(node, call.origin, wrappers, text),
    ...(started && { started }),
    ...(wait && { wait: wait.holder === undefined ? {} : { holder: wait.holder } }),
    ...(reply && {
      reply: { ...reply, text: result, isEmpty, checksum, ...(errorCode !== undefined && { errorCode }) },
    }),
    ...(expiry && { expiry }),
    ...(isRandom && { isRandom }),
    ...(readsSnapshot && { readsSnapshot }),
    ...(commitsAtStart && { commitsAtStart }),
    ...(sessionChanges.length > 0 && { sessionChanges }),
    ...(writingFunction !== undefined && { writingFunction }),
  };
}
