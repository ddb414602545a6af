// Joins the accesses of an observed run with the messages that carried them, and with the clients' requests.
import type { NodeId } from '../../../runtime/actor/address.js';
import type { Access, AccessLog, Touch, Work } from '../access/access.js';
import { isMessage, type LoggedActivity, type Message } from '../ordering/messages.js';
import { inCallOrder } from '../ordering/request-queue.js';
import type { ProcessPlan } from '../../faults/plan.js';
import { withWorkerTasks } from './worker-tasks.js';

/** The part of a plan in which the observed runs of a workload differ. */
export type Routing = Pick<ProcessPlan, 'order' | 'replicas'>;

/** A run in which the requests took turns, and nothing was interrupted. */
export interface ObservedRun {
  readonly routing: Routing;
  readonly log: AccessLog;
  readonly activities: readonly LoggedActivity[];
  readonly hasFailed: boolean;
}

/** An HTTP request of a client. */
export interface ClientRequest {
  /** The same in all runs of a workload. */
  readonly id: string;
  /** For example `POST /orders/*`. */
  readonly route: string;
  readonly message: Message;
  readonly startUs: number;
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

export function groupBy<T, K>(items: Iterable<T>, keyOf: (item: T) => K): Map<K, T[]> {
  const groups = new Map<K, T[]>();
  for (const item of items) {
    const key = keyOf(item);
    if (!groups.has(key)) groups.set(key, []);
    groups.get(key)!.push(item);
  }
  return groups;
}

/** How many items of a sorted list have a value of at most `limit`. */
export function countUpTo<T>(items: readonly T[], valueOf: (item: T) => number, limit: number): number {
  let [low, high] = [0, items.length];
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (valueOf(items[middle]!) <= limit) low = middle + 1;
    else high = middle;
  }
  return low;
}

export function timelineOf(run: ObservedRun, clients: ReadonlySet<NodeId>): Timeline {
  const requests = requestsOf(run.activities, clients);
  const writes = groupBy(run.activities.filter(isMessage), ({ type, connection }) => `${type} ${connection}`);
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
    const message = messageAt('socket:request', connection, offset);
    if (message === undefined) continue;
    const chain = chains.get(work.id) ?? [];
    chains.set(work.id, chain);
    if (chain.at(-1)?.message !== message) {
      const request = chain[0]?.request ?? requestBehind(access, requests);
      const statement = {
        ...{ accesses: [], touches: [], database, shape, message, work, request, chain, index: chain.length },
        reply: reply && messageAt('socket:response', connection, reply.offset),
        endUs: reply?.sent.atUs ?? message.atUs,
      };
      for (const list of [chain, statements, request?.statements]) list?.push(statement);
    }
    chain.at(-1)!.accesses.push(access);
    for (const touch of access.touches) chain.at(-1)!.touches.push(touch);
  }
  return { ...run, requests, statements: statements.sort((a, b) => a.message.atUs - b.message.atUs) };
}

export function requestsOf(activities: readonly LoggedActivity[], clients: ReadonlySet<NodeId>): ClientRequest[] {
  const reads = groupBy(
    activities.filter(({ type }) => type === 'socket:read'),
    ({ at, connection }) => `${at.node} ${connection}`,
  );
  const readUs = (node: NodeId, { connection, atUs }: Message): number => {
    const all = reads.get(`${node} ${connection}`) ?? [];
    return (all[countUpTo(all, (read) => read.atUs, atUs)] ?? activities.at(-1)!).atUs;
  };
  const messages = activities.filter(isMessage).filter(({ call, at }) => call !== undefined && clients.has(at.node));
  const routes = groupBy(messages.sort(inCallOrder), ({ subject, peer }) => subject.slice(peer.length + 2, -1));
  const requests = [...routes]
    .flatMap(([route, calls]) =>
      calls.map((message, index) => ({
        ...{ id: `${route} #${index + 1}`, route, message, statements: [] },
        startUs: readUs(message.peer, message),
        endUs: readUs(message.at.node, message),
      })),
    )
    .sort((a, b) => a.startUs - b.startUs);
  return requests.map((one) => ({ ...one, batch: countUpTo(requests, ({ startUs }) => startUs, one.message.atUs) }));
}

/** The request during whose turn the work of this first access started. */
function requestBehind({ work, reply }: Access, requests: readonly ClientRequest[]): ClientRequest | undefined {
  if (work.kind === 'background') return undefined;
  // A blocking pop is sent long before its job exists.
  const { atUs } = (work.kind === 'job' && reply?.sent) || work.started;
  const count = countUpTo(requests, ({ startUs }) => startUs, atUs);
  // A handler can start before the last piece of its request has been read.
  const near = requests.slice(Math.max(0, count - 4), count + 1);
  const own = near.findLast(({ message }) => message.connection === work.connection && message.atUs < atUs);
  return own ?? requests[count - 1];
}
