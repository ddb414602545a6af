import type { Envelope } from '../../../runtime/actor/envelope.js';
import { DEFAULT_LIMITS } from '../../../runtime/node/transport/limits.js';
import type { MachineHost } from '../../world/host/machine.js';

const QUEUED_US_MAX = DEFAULT_LIMITS.maxQueuedMs * 1000;

/** Holds the messages that arrive before a process has called `startNode`. A real sender queues them until it can connect. */
export class EarlyMail {
  /** Oldest first. */
  readonly #held: { readonly envelope: Envelope; readonly untilUs: number }[] = [];

  constructor(
    private readonly host: MachineHost,
    private readonly expire: (envelope: Envelope) => void,
  ) {}

  hold(envelope: Envelope): void {
    this.#dropExpired();
    this.#held.push({ envelope, untilUs: this.host.timeAfterUs(0) + QUEUED_US_MAX });
  }

  takeAll(): readonly Envelope[] {
    this.#dropExpired();
    return this.#held.splice(0).map(({ envelope }) => envelope);
  }

  #dropExpired(): void {
    const nowUs = this.host.timeAfterUs(0);
    const firstKept = this.#held.findIndex(({ untilUs }) => untilUs >= nowUs);
    for (const { envelope } of this.#held.splice(0, firstKept < 0 ? Infinity : firstKept)) this.expire(envelope);
  }
}
