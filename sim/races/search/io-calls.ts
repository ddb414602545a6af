// Requests can also race in a server's memory, which Orrery cannot see. But another request gets in only while one awaits
// something. So this file lists what requests await besides a database: their *I/O calls*, which are the calls to other servers
// and the system calls of asynchronous file operations. They take the form of accesses, so the search treats them as statements.
import type { NodeId } from '../../../runtime/actor/address.js';
import type { Sender } from '../../faults/aiming/activity.js';
import type { Access, AccessLog, Moment, Reply, Touch, Work } from '../access/access.js';
import { findWrappers, withoutWrappers } from '../access/callers.js';
import { Numbering } from '../access/works.js';
import { isMessage, routeOf, type LoggedActivity, type Message } from '../ordering/messages.js';
import { countUpTo, groupBy, itemAt, lastOf } from '../../../runtime/collections/lists.js';
import { requestsOf, type ObservedRun } from './timeline.js';

export interface IoCall extends Access {
  /** The application's lines that led to it, innermost first. They are only known in a narrated run. */
  readonly frames: Sender['frames'];
  /** Whether it is a system call of a file operation, and not its first. */
  readonly isLaterStep: boolean;
}

export interface IoLog extends AccessLog {
  readonly accesses: readonly IoCall[];
}

const HTTP_READ = /^(GET|HEAD|OPTIONS) /;
const FILE_READ = /^fs\.(read|l?stat|access|exists|open|realpath)/;

/** The I/O calls that servers made for the requests of `clients`. The works include the requests that made none. */
export function ioLogOf(activities: readonly LoggedActivity[], clients: ReadonlySet<NodeId>): IoLog {
  const traffic = new Connections(activities);
  const numbering = new Numbering();
  /** By the message that started it. */
  const works = new Map<LoggedActivity | undefined, Work>();
  const addWork = (message: Message, id: string, parent?: Work): void => {
    const { connection, peer: node, text = routeOf(message) } = message;
    const response = traffic.next(message, 'socket:response');
    const started = traffic.momentOf(traffic.next(message, 'socket:read', node) ?? lastOf(activities));
    const ended = response && { ended: traffic.momentOf(response) };
    works.set(message, {
      id,
      kind: 'request',
      label: text,
      node,
      connection,
      started,
      ...ended,
      ...(parent && { parent }),
    });
  };
  for (const { message, id } of requestsOf(activities, clients)) addWork(message, `${message.at.node} ${id}`);
  const accesses: IoCall[] = [];
  for (const message of activities.filter(isMessage)) {
    const { sender, type, connection, offset, peer, subject, text = subject } = message;
    const work = sender && works.get(traffic.requestOf(sender));
    if (sender === undefined || work === undefined || traffic.continuesRequest(message)) continue;
    const isFile = type === 'file:call';
    const id = numbering.next(`${work.id}: ${subject}`);
    if (message.call !== undefined) addWork(message, id, work.parent ?? work);
    const sent = { ...traffic.momentOf(message), step: `${message.at.node}:${sender.step}` } as const;
    accesses.push({
      id,
      work,
      database: peer,
      session: connection,
      connection,
      offset,
      text: isFile ? text : `${text} to ${peer}`,
      shape: subject,
      frames: sender.frames,
      isLaterStep: isFile && offset > 0,
      touches: touchesOf(message),
      sent,
      ...(isFile ? { started: sent, reply: replyOf('done', 0, sent, sent) } : traffic.exchangeOf(message)),
    });
  }
  return { accesses: withCallers(accesses), works: [...works.values()], sessions: [] };
}

/** Drops the lines of helpers that make many different calls, and takes the next line as the caller. */
function withCallers(calls: readonly IoCall[]): readonly IoCall[] {
  const wrappers = findWrappers(
    calls.map(({ frames, shape, work, sent }) => ({
      call: { origin: { stack: { frames, step: sent.order } } },
      shape,
      work,
    })),
  );
  return calls.map((call) => {
    const frames = withoutWrappers(call.frames, wrappers);
    return { ...call, frames, ...(frames[0] && { caller: { place: frames[0].place, step: call.sent.step } }) };
  });
}

/**
 * The same runs, with their I/O calls in place of their statements. A call that a request makes in only some orders, such as the
 * refresh of a token, depends on what the other requests have done. So it counts as a write.
 */
export function withIoCalls(runs: readonly ObservedRun[], clients: ReadonlySet<NodeId>): readonly ObservedRun[] {
  const ioRuns = runs.map((run) => ({ ...run, log: ioLogOf(run.activities, clients) }));
  const copies = groupBy(
    ioRuns.flatMap(({ log }) => log.accesses),
    ({ id }) => id,
  );
  const marked = (call: Access): Access =>
    copies.get(call.id)?.length === runs.length
      ? call
      : { ...call, touches: call.touches.map((touch) => ({ ...touch, mode: 'write' })) };
  return ioRuns.map((run) => ({ ...run, log: { ...run.log, accesses: run.log.accesses.map(marked) } }));
}

/** A guess from the method and the path. For a call on a file, it follows from the name of the function. */
export function touchesOf({ type, text = '', paths = [] }: Message): readonly Touch[] {
  if (type === 'file:call') {
    const change = text.startsWith('fs.append') ? 'insert' : 'write';
    return paths.map((name) => ({ kind: 'key', name, mode: FILE_READ.test(text) ? 'read' : change }));
  }
  const name = text.split(' ')[1] ?? '';
  return [{ kind: 'key', name, isPrefix: true, mode: HTTP_READ.test(text) ? 'read' : 'write' }];
}

function replyOf(text: string, offset: number, sent: Moment, received: Moment | undefined): Reply {
  return { text, offset, sent, isEmpty: false, checksum: 0, ...(received && { received }) };
}

/** Looks up what happened on a connection before or after a message. */
class Connections {
  private readonly orders: ReadonlyMap<LoggedActivity, number>;
  private readonly byConnection: ReadonlyMap<string | undefined, readonly LoggedActivity[]>;
  private readonly httpRequests: Connections['byConnection'];

  constructor(activities: readonly LoggedActivity[]) {
    this.orders = new Map(activities.map((activity, order) => [activity, order]));
    this.byConnection = groupBy(activities, ({ connection }) => connection);
    const calls = activities.filter(({ call }) => call !== undefined);
    this.httpRequests = groupBy(calls, ({ connection }) => connection);
  }

  /** An activity does not say in which step it happened. */
  momentOf(activity: LoggedActivity): Moment {
    return { step: `${activity.at.node}:0`, atUs: activity.atUs, order: this.orders.get(activity) ?? 0 };
  }

  next({ connection, atUs }: Message, type: LoggedActivity['type'], node?: NodeId): LoggedActivity | undefined {
    const all = this.byConnection.get(connection) ?? [];
    for (let index = countUpTo(all, (one) => one.atUs, atUs); index < all.length; index++) {
      const one = itemAt(all, index);
      if (one.type === type && (node ?? one.at.node) === one.at.node) return one;
    }
    return undefined;
  }

  /** The HTTP request for which a sender works. */
  requestOf({ connection, startUs }: Sender): LoggedActivity | undefined {
    const requests = this.httpRequests.get(connection) ?? [];
    return requests[countUpTo(requests, ({ atUs }) => atUs, startUs - 1) - 1];
  }

  /** Whether a message is a further piece of an HTTP request. */
  continuesRequest({ call, connection }: Message): boolean {
    return call === undefined && this.httpRequests.has(connection);
  }

  exchangeOf(message: Message): Pick<Access, 'started' | 'reply'> {
    const read = this.next(message, 'socket:read', message.peer);
    const response = this.next(message, 'socket:response');
    const started = read && { started: this.momentOf(read) };
    if (response === undefined || !isMessage(response)) return { ...started };
    const received = this.next(response, 'socket:read', response.peer);
    const { text = 'a reply', offset } = response;
    return { ...started, reply: replyOf(text, offset, this.momentOf(response), received && this.momentOf(received)) };
  }
}
