import type { AnyAddress } from '../actor/address.js';
import { isMistake, type DeadLetter, type DeadLetterReason } from '../actor/dead-letter.js';

/**
 * Emitted for the first undeliverable message of each type at each address. `RunningNode.deadLetterCounts` has the
 * totals.
 */
export interface DeadLetterEvent {
  readonly type: 'dead-letter';
  readonly reason: DeadLetterReason;
  readonly from: AnyAddress;
  readonly to: AnyAddress;
  /** The type of the message. */
  readonly message: string;
  /** A human-readable explanation, such as which field is invalid. Empty if `reason` is enough. */
  readonly detail: string;
}

/**
 * The maximum number of distinct dead letters that are reported, so that an actor that keeps sending to new addresses
 * cannot flood the log.
 */
const KINDS_REPORTED_MAX = 64;

/** Reports dead letters that probably indicate a bug. */
export class DeadLetterNotices {
  readonly #reported = new Set<string>();

  constructor(private readonly report: (event: DeadLetterEvent) => void) {}

  note({ reason, from, to, message, detail }: DeadLetter): void {
    const type = String((message as { readonly type?: unknown } | null)?.type);
    const kind = `${reason} ${to} ${type}`;
    if (!isMistake({ reason, detail }, type) || this.#reported.has(kind) || this.#reported.size >= KINDS_REPORTED_MAX)
      return;
    this.#reported.add(kind);
    this.report({ type: 'dead-letter', reason, from, to, message: type, detail });
  }
}
