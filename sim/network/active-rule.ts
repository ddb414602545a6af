import type { Envelope } from '../../runtime/actor/envelope.js';
import { foldWord, hashText } from '../fate.js';
import type { LinkEffect, LinkRule } from './link-rule.js';

/** A message that a fault is holding back at the sending node. */
export interface KeptMessage {
  readonly from: number;
  readonly to: number;
  readonly order: number;
  readonly sentAtUs: number;
  /** The message's latency once the fault releases it. */
  readonly latencyUs: number;
  readonly fate: number;
  readonly typeHash: number;
  readonly envelope: Envelope;
}

/** A broken connection. Messages sent before the sender notices are lost, and later ones wait for the reconnect. */
export interface BrokenConnection {
  readonly noticedUs: number;
  readonly reopenUs: number;
}

/** The state of one network fault at one sending node, kept for each receiver. Most faults need no such state. */
export class ActiveRule {
  readonly name: string;
  readonly effect: LinkEffect;
  /** Seeds the rule's random choices. */
  readonly key: number;
  kept: KeptMessage[] = [];
  /** The connections that the fault has broken, by receiver. */
  readonly broken = new Map<number, BrokenConnection>();
  /** For each receiver, the time at which the link's send queue will be empty. */
  readonly busyUntilUs = new Map<number, number>();
  private readonly endsUs: readonly number[];
  private readonly typeHash: number | undefined;
  private readonly occurrence: number | undefined;
  private readonly mostPerLink: number;
  private readonly hits = new Map<number, number>();

  constructor(
    { name, effect, type, occurrence, mostPerLink = Infinity, endsUs = [] }: LinkRule,
    seedHash: number,
    readonly sinceUs: number,
    /** Contains 1 at the index of each affected receiver. All senders share this array. */
    public to: Uint8Array,
  ) {
    this.name = name;
    this.effect = effect;
    this.key = foldWord(seedHash, hashText(name));
    this.typeHash = type === undefined ? undefined : hashText(type);
    this.occurrence = occurrence;
    this.mostPerLink = mostPerLink;
    this.endsUs = endsUs;
  }

  /** The next time at which the fault is due to end, or Infinity. */
  nextEndUs(nowUs: number): number {
    return this.endsUs.find((endUs) => endUs >= nowUs) ?? Infinity;
  }

  /** Whether the rule applies to this message type. */
  isAfter(typeHash: number): boolean {
    return this.typeHash === undefined || this.typeHash === typeHash;
  }

  /**
   * Whether to skip this message because the rule targets only the nth message. `sentBefore` is the number of earlier
   * messages of the same type on the link.
   */
  passesOver(sentBefore: number): boolean {
    return this.occurrence !== undefined && this.occurrence !== sentBefore + 1;
  }

  /**
   * Counts a message as affected by the fault. Returns false instead if the fault does not apply to this message type,
   * or has reached its limit for this link.
   */
  tryHit(to: number, typeHash: number): boolean {
    if (!this.isAfter(typeHash)) return false;
    if (this.mostPerLink === Infinity) return true;
    const hitCount = this.hits.get(to) ?? 0;
    if (hitCount >= this.mostPerLink) return false;
    this.hits.set(to, hitCount + 1);
    return true;
  }
}
