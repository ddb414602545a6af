// Joins the accesses of an observed run with the messages that carried them, and with the clients' requests. Conflicts are
// known for accesses, but a fault can only aim at a message.
import type { NodeId } from '../../../runtime/actor/address.js';
import type { Access, AccessLog, Touch, Work } from '../access/access.js';
import { isMessage, routeOf, type LoggedActivity, type Message } from '../ordering/messages.js';
import { inCallOrder } from '../ordering/request-queue.js';
import type { FaultPlan, ProcessPlan } from '../../faults/plan.js';
import { countUpTo, groupBy, lastOf, getOrInsert } from '../../../runtime/collections/lists.js';
import { withWorkerTasks } from './worker-tasks.js';

/** How many turns back `requestBehind` looks for a work's own request. */
const EARLIER_TURNS_MAX = 4;

/** The part of a plan in which the observed runs of a workload differ. */
export type Routing = Pick<ProcessPlan, 'order' | 'replicas' | 'holdsFiles'>;

/** A run in which the requests took turns, and nothing was interrupted. */
export interface ObservedRun {
  readonly routing: Routing;
  readonly log: AccessLog;
  readonly activities: readonly LoggedActivity[];
  readonly hasFailed: boolean;
}

/** Repeats an observed run with these faults. */
export type RunWith = (routing: Routing, ...faults: FaultPlan['faults']) => ObservedRun;

export interface ClientRequest {
  /** The id is the same in all runs of a workload, such as `POST /orders #2`. */
  readonly id: string;
  /** For example `POST /orders/*`. */
  readonly route: string;
  readonly message: Message;
  /** When the server read the request, which is the start of its turn. */
  readonly startUs: number;
  /** When the client started to read the response. */
  readonly endUs: number;
  /** Requests that started to wait during the same turn have the same number. `order` permutes them. */
  readonly batch: number;
  /** Includes the statements of the jobs and further requests that it started. */
  readonly statements: Statement[];
}

/** The accesses that one piece of work sent in one message. Nothing can come between them. */
export interface Statement {
  readonly accesses: Access[];
  readonly database: NodeId;
  readonly touches: Touch[];
  readonly shape: string;
  readonly message: Message;
  readonly reply: Message | undefined;
  /** When the database replied. */
  readonly endUs: number;
  readonly work: Work;
  /** The client's request that caused its work. Background work has none. */
  readonly request: ClientRequest | undefined;
  /** All statements of its work, and its index among them. */
  readonly chain: readonly Statement[];
  readonly index: number;
}

export interface Timeline extends ObservedRun {
  /** In the order of their turns. */
  readonly requests: readonly ClientRequest[];
  /** In the order in which they were sent. */
  readonly statements: readonly Statement[];
}

/** Groups a run's accesses into statements, and adds each statement to its work's `chain` and to its request. */
export function timelineOf(run: ObservedRun, clients: ReadonlySet<NodeId>): Timeline {
  const requests = requestsOf(run.activities, clients);
  const writes = groupBy(run.activities.filter(isMessage), ({ type, connection }) => `${type} ${connection}`);
  /** The socket write that carried the byte at this offset. */
  const messageAt = (type: string, connection: string, offset: number): Message | undefined => {
    const messages = writes.get(`${type} ${connection}`) ?? [];
    return messages[countUpTo(messages, (message) => message.offset, offset) - 1];
  };
  const chains = new Map<string, Statement[]>();
  const statements: Statement[] = [];
  const turnAt = (atUs: number): ClientRequest | undefined =>
    requests[countUpTo(requests, ({ startUs }) => startUs, atUs) - 1];
  for (const access of withWorkerTasks(run.log.accesses, turnAt)) {
    const { work, connection, offset, database, shape, reply } = access;
    const message = messageAt('socket:request', connection, offset) ?? messageAt('file:call', connection, offset);
    if (message === undefined) continue;
    const chain = getOrInsert(chains, work.id, () => []);
    let statement = chain.at(-1);
    // The accesses of a pipeline share a message, and so join the same statement.
    if (statement?.message !== message) {
      const request = chain[0]?.request ?? requestBehind(access, requests);
      statement = {
        accesses: [],
        touches: [],
        database,
        shape,
        message,
        work,
        request,
        chain,
        index: chain.length,
        reply: reply && messageAt('socket:response', connection, reply.offset),
        endUs: reply?.sent.atUs ?? message.atUs,
      };
      chain.push(statement);
      statements.push(statement);
      request?.statements.push(statement);
    }
    statement.accesses.push(access);
    for (const touch of access.touches) statement.touches.push(touch);
  }
  return { ...run, requests, statements: statements.sort((a, b) => a.message.atUs - b.message.atUs) };
}

/** The clients' HTTP requests, in the order of their turns. Their `statements` are still empty. */
export function requestsOf(activities: readonly LoggedActivity[], clients: ReadonlySet<NodeId>): ClientRequest[] {
  const allReads = activities.filter(({ type }) => type === 'socket:read');
  const reads = groupBy(allReads, ({ at, connection }) => `${at.node} ${connection}`);
  /** When a node next read from a message's connection, or else the end of the run. */
  const readUs = (node: NodeId, { connection, atUs }: Message): number => {
    const all = reads.get(`${node} ${connection}`) ?? [];
    return (all[countUpTo(all, (read) => read.atUs, atUs)] ?? lastOf(activities)).atUs;
  };
  const messages = activities.filter(isMessage).filter(({ call, at }) => call !== undefined && clients.has(at.node));
  const routes = groupBy(messages.sort(inCallOrder), routeOf);
  const requests = [...routes]
    .flatMap(([route, calls]) =>
      calls.map((message, index) => ({
        id: `${route} #${index + 1}`,
        route,
        message,
        statements: [],
        startUs: readUs(message.peer, message),
        endUs: readUs(message.at.node, message),
      })),
    )
    .sort((a, b) => a.startUs - b.startUs);
  // The batch is the number of turns that had started when the client sent the request.
  return requests.map((one) => ({ ...one, batch: countUpTo(requests, ({ startUs }) => startUs, one.message.atUs) }));
}

/** The most requests that waited for their turn together, and at least 1. The `order` of a run permutes each such batch. */
export function largestBatchOf(activities: readonly LoggedActivity[], clients: ReadonlySet<NodeId>): number {
  const batches = groupBy(requestsOf(activities, clients), ({ batch }) => batch);
  return batches.values().reduce((most, { length }) => Math.max(most, length), 1);
}

/**
 * Finds the client's request that caused a work, given the work's first access. Usually it is the request during whose turn the
 * work started.
 */
function requestBehind({ work, reply }: Access, requests: readonly ClientRequest[]): ClientRequest | undefined {
  if (work.kind === 'background') return undefined;
  // A blocking pop is sent long before its job exists.
  const { atUs } = work.kind === 'job' && reply ? reply.sent : work.started;
  const count = countUpTo(requests, ({ startUs }) => startUs, atUs);
  // A handler can start before the last piece of its request has been read, so look for its connection among nearby turns.
  const near = requests.slice(Math.max(0, count - EARLIER_TURNS_MAX), count + 1);
  const own = near.findLast(({ message }) => message.connection === work.connection && message.atUs < atUs);
  return own ?? requests[count - 1];
}
