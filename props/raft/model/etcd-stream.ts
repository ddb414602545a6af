import { getOrInsert } from '../../../runtime/collections/lists.js';
import type { TraceEvent, TraceMessage } from './event.js';
import { keyOf } from './model-state.js';
import { withReadyBeforeCrashes } from './surviving-writes.js';

/**
 * Rewrites a trace so that etcd's TLA+ specification of Raft can validate it. The specification differs from Orrery in
 * two ways.
 *
 * First, its network never duplicates messages. If a request was delivered twice, its send event is therefore repeated.
 * If a response was delivered twice, the second delivery is dropped, because it has no effect.
 *
 * Second, it sends messages and persists state only in a `Ready` event. Orrery sends some messages without waiting for
 * a disk write (Raft thesis, §10.2.1), so a `Ready` that persists nothing new is inserted after each of them. A `Ready`
 * is also inserted for a write that reached the disk just before a crash.
 */
export function inSpecifiedTerms(narrated: readonly TraceEvent[]): readonly TraceEvent[] {
  const events = withReadyBeforeCrashes(narrated);
  const deliveries = matchDeliveries(events);
  const written: TraceEvent[] = [];
  const durable = new Map<string, TraceEvent>();
  events.forEach((event, position) => {
    if (event.name === 'Ready' || event.name === 'InitState') durable.set(event.nid, event);
    if (deliveries.superfluous.has(position)) return;
    for (let copies = deliveries.copies.get(position) ?? 0; copies >= 0; copies--) written.push(event);
    const kept = durable.get(event.nid);
    if (deliveries.needReady.has(position) && kept !== undefined) written.push(readyOf(event, kept));
  });
  return written;
}

function readyOf({ nid, state: { commit }, role, conf }: TraceEvent, { state, log }: TraceEvent): TraceEvent {
  return { name: 'Ready', nid, state: { ...state, commit }, role, log, conf };
}

interface Deliveries {
  /** Maps the trace position of a send event to the number of times that the event must be repeated. */
  readonly copies: ReadonlyMap<number, number>;
  /**
   * The positions in the trace at which a response was delivered a second time. These events are dropped, because the
   * network in etcd's TLA+ specification never duplicates messages.
   */
  readonly superfluous: ReadonlySet<number>;
  /**
   * The positions of the send events after which a `Ready` event must be inserted. In etcd's TLA+ specification, a
   * message cannot be received until its sender has had a `Ready`.
   */
  readonly needReady: ReadonlySet<number>;
}

interface Sendings {
  readonly positions: number[];
  received: number;
}

function matchDeliveries(events: readonly TraceEvent[]): Deliveries {
  const copies = new Map<number, number>();
  const superfluous = new Set<number>();
  const needReady = new Set<number>();
  const sendings = new Map<string, Sendings>();
  const lastReady = new Map<string, number>();
  const receive = (msg: TraceMessage, position: number): void => {
    const sent = sendings.get(keyOf(msg));
    if (sent === undefined) return;
    const { positions, received } = sent;
    const source = positions[Math.min(received, positions.length - 1)] ?? 0;
    if (received >= positions.length) {
      if (msg.type.endsWith('Resp')) superfluous.add(position);
      else copies.set(source, (copies.get(source) ?? 0) + 1);
    }
    sent.received++;
    if ((lastReady.get(msg.from) ?? -1) < source) needReady.add(source);
  };
  events.forEach(({ name, nid, msg }, position) => {
    if (name === 'Ready') lastReady.set(nid, position);
    if (msg === undefined) return;
    if (name.startsWith('Receive')) return receive(msg, position);
    getOrInsert(sendings, keyOf(msg), () => ({ positions: [], received: 0 })).positions.push(position);
  });
  return { copies, superfluous, needReady };
}

/**
 * Formats the events as input for etcd's TLA+ trace specification, one per line. `ts` is a zero-padded counter, because
 * the specification's script sorts by it as a string.
 */
export function linesOf(events: readonly TraceEvent[]): string {
  const line = (event: TraceEvent, position: number): string => {
    const ts = String(position + 1).padStart(12, '0');
    return `${JSON.stringify({ level: 'debug', ts, msg: 'trace', tag: 'trace', event })}\n`;
  };
  return events.map(line).join('');
}
