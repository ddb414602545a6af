import { nodeOf } from '../../../runtime/actor/address.js';
import type { Envelope } from '../../../runtime/actor/envelope.js';
import type { TraceRecord } from '../../run.js';
import type { RunHooks } from '../../world/run-hooks.js';
import type { Sent, Turn } from './turn.js';

const UP_OR_DOWN = Object.freeze(['node-started', 'node-crashed', 'node-halted']);

interface Arrival extends Pick<Envelope, 'from' | 'to' | 'causeStep'> {
  readonly type: string;
  readonly atUs: number;
}

/** Records when messages arrive. The trace does not say that a message was lost because its receiver was down. */
export class ArrivalLog {
  private readonly arrivals: Arrival[] = [];

  readonly onArrival: NonNullable<RunHooks['onArrival']> = ({ from, to, message, causeStep }, _sentAtUs, atUs) => {
    this.arrivals.push({ from, to, type: message.type, causeStep, atUs });
  };

  /**
   * Returns this handler call's messages that were lost because the receiver was down or still recovering. A duplicated
   * message counts only if every copy was lost this way.
   */
  sentToDownNodes({ node, step, sent }: Turn, trace: readonly TraceRecord[]): readonly Sent[] {
    const count = Number(step.slice(node.length + 1));
    const own = this.arrivals.filter(({ from, causeStep }) => causeStep === count && nodeOf(from) === node);
    return sent.filter(({ to, message }) => {
      const copies = own.filter((arrival) => arrival.to === to && arrival.type === message.type);
      return copies.length > 0 && copies.every(({ atUs }) => isDown(trace, nodeOf(to), atUs));
    });
  }
}

function isDown(trace: readonly TraceRecord[], node: string, atUs: number): boolean {
  let last = '';
  for (const one of trace) {
    if (one.kind !== 'observation' || one.record.node !== node || one.record.actor !== '') continue;
    if (one.record.atUs > atUs) break;
    if (UP_OR_DOWN.includes(one.record.observation.type)) last = one.record.observation.type;
  }
  return last !== 'node-started';
}
