import { nodeOf } from '../../../runtime/actor/address.js';
import type { TraceRecord } from '../../run.js';
import type { RunHooks } from '../../world/run-hooks.js';
import { append } from '../../../runtime/collections/lists.js';
import type { Sent, Turn } from './turn.js';

const UP_OR_DOWN = Object.freeze(['node-started', 'node-crashed', 'node-halted']);

/** Records when messages arrive. The trace does not say that a message was lost because its receiver was down. */
export class ArrivalLog {
  /** Arrival times by sending step, receiver and type. */
  private readonly timesUs = new Map<string, number[]>();

  readonly onArrival: NonNullable<RunHooks['onArrival']> = ({ from, to, message, causeStep }, _sentAtUs, atUs) => {
    const key = `${nodeOf(from)}:${causeStep} ${to} ${message.type}`;
    append(this.timesUs, key, atUs);
  };

  /**
   * Returns this handler call's messages that were lost because the receiver was down or still recovering. A duplicated
   * message counts only if every copy was lost this way.
   */
  sentToDownNodes({ step, sent }: Turn, trace: readonly TraceRecord[]): readonly Sent[] {
    return sent.filter(({ to, message }) =>
      this.timesUs.get(`${step} ${to} ${message.type}`)?.every((atUs) => isDown(trace, nodeOf(to), atUs)),
    );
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
