import { nodeOf, type AnyAddress, type NodeId } from '../../../runtime/actor/address.js';
import type { Message } from '../../../runtime/schema/data.js';
import type { DeadLetterCount, LossReason } from '../../run.js';
import { WORKLOAD_ADDRESS } from '../outside-work.js';
import type { ClosedPorts } from './closed-ports.js';
import { workAddress } from './simulated-work.js';

/**
 * The maximum number of distinct kinds of undeliverable messages to count. Further kinds are counted under the address
 * `...`.
 */
const KINDS_MAX = 64;
const ELSEWHERE = '...';

interface Lost {
  readonly reason: LossReason;
  readonly from: AnyAddress;
  readonly to: AnyAddress;
  readonly message: Message;
  readonly detail?: string;
}

/** Counts the messages that one node could not deliver, across restarts. */
export class DeadLetterCounter {
  private readonly counts = new Map<string, DeadLetterCount & { count: number }>();

  constructor(
    private readonly place: () => { readonly node: NodeId; readonly step: number; readonly atUs: number },
    private readonly closedPorts: ClosedPorts,
  ) {}

  add({ reason, from, to, message, detail = '' }: Lost): void {
    const { type } = message;
    if ((reason === 'not-up' || reason === 'no-such-actor') && this.closedPorts.take(reason, from, to, message)) return;
    // Workload requests and the side effects of `simulateWork` are sent from made-up addresses. Replies to those
    // addresses are expected to be undeliverable, so they are not counted.
    if (to === WORKLOAD_ADDRESS || (reason === 'no-such-actor' && to === workAddress(nodeOf(to)))) return;
    const known = this.counts.get(`${reason} ${to} ${type}`);
    if (known !== undefined) return void known.count++;
    if (this.counts.size >= KINDS_MAX && to !== ELSEWHERE) {
      return this.add({ reason, from, to: ELSEWHERE, message: { type: ELSEWHERE }, detail });
    }
    const { node, step, atUs } = this.place();
    const first = { from, step: `${node}:${step}`, atMs: atUs / 1000, detail };
    this.counts.set(`${reason} ${to} ${type}`, { to, type, reason, count: 1, ...first });
  }

  /** In order of first occurrence. */
  all(): readonly DeadLetterCount[] {
    return [...this.counts.values()];
  }
}
