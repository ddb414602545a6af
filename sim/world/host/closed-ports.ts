import { actorPathOf, addressOf, nodeOf, type AnyAddress } from '../../../runtime/actor/address.js';
import type { Message } from '../../../runtime/schema/data.js';
import { isTcpSegment, resetFor } from '../../network/tcp-segments.js';

/** Handles the TCP segments that reach a node while it runs no process. They are not dead letters. */
export class ClosedPorts {
  /** True while the node is down but its machine has power. A node without power, or one that is booting, is silent. */
  hasCrashedProcess = false;

  constructor(private readonly send: (to: AnyAddress, message: Message) => void) {}

  /** Returns false if the undeliverable message is not a segment. */
  take(reason: 'not-up' | 'no-such-actor', from: AnyAddress, to: AnyAddress, message: Message): boolean {
    if (!isTcpSegment(message)) return false;
    const reset = reason === 'no-such-actor' || this.hasCrashedProcess ? resetFor(message) : undefined;
    if (reset !== undefined) this.send(addressOf(nodeOf(from), actorPathOf(to)), reset);
    return true;
  }
}
