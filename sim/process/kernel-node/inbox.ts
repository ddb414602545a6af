import { addressOf, type AnyAddress } from '../../../runtime/actor/address.js';
import { effectEnvelope } from '../../world/host/simulated-work.js';
import { PROCESS_ACTOR } from '../../process-nodes.js';
import type { OperatingSystem } from '../process.js';

/** The turn of an actor that has produced an output. Explanations follow it. */
export interface Origin {
  readonly from: AnyAddress;
  readonly causeStep: number;
}

/** Takes the outputs of a node's actors into its process, which can only run in a turn of its own actor. */
export class Inbox {
  readonly #waiting: { readonly cause: string; readonly callback: () => void }[] = [];

  constructor(private readonly system: OperatingSystem) {}

  /** Calls a function in the process, in a later turn. `cause` labels that turn. */
  post(cause: string, callback: () => void, origin?: Origin): void {
    const { host } = this.system;
    this.#waiting.push({ cause, callback });
    const envelope = effectEnvelope(host.node, 0, 0, addressOf(host.node, PROCESS_ACTOR), { type: 'from-actors' });
    host.deliver(origin === undefined ? envelope : { ...envelope, from: origin.from, causeStep: origin.causeStep });
  }

  /** Handles the message `from-actors`. */
  passOldest(): void {
    const oldest = this.#waiting.shift();
    if (oldest !== undefined) this.system.process?.run(oldest.cause, oldest.callback);
  }
}
