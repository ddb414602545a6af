import { assert } from '../../runtime/assert.js';
import type { Envelope } from '../../runtime/actor/envelope.js';
import { drawFate, foldWord } from '../fate.js';
import { ActiveRule, type KeptMessage } from './active-rule.js';
import type { ArrivalStrategy } from './latency.js';
import type { LinkRule } from './link-rule.js';
import { Passage } from './passage.js';
import { applyRule } from './apply-rule.js';

/** A result of `decide`: the message is lost. */
export const LOST = -1;
/** A result of `decide`: the message is held back until a fault ends. The caller must pass the message to `keep`. */
export const KEPT = -2;

/**
 * A message that a fault held back and has now released. `lostBy` is set if another fault has cut the message's link in
 * the meantime.
 */
export interface ReleasedMessage extends KeptMessage {
  readonly lostBy: string;
}

const ORDER = 0x6f726472;
/** The value of `lostBy` for a message that was dropped by the `ArrivalStrategy` and not by a fault. */
const UNLISTED = 'arrivals';

/**
 * The outgoing links of the nodes in one thread, with their active faults. Sending a message only evaluates the faults
 * that apply to its sender, and usually there are none. `decide` stores its result in fields to avoid an allocation per
 * message.
 */
export class Links {
  /** Set by `decide`: the microseconds until the message arrives, `LOST` or `KEPT`. */
  latencyUs = 0;
  /** Set by `decide`: the number of extra copies to deliver. */
  copyCount = 0;

  private readonly rulesOf: ActiveRule[][];
  private readonly passage = new Passage();
  private released: ReleasedMessage[] = [];

  constructor(
    private readonly seedHash: number,
    private readonly nodeHashes: Int32Array,
    private readonly arrivals: ArrivalStrategy,
    private readonly leastUs: number,
    private readonly saltAt?: (atUs: number) => number,
  ) {
    this.rulesOf = Array.from(nodeHashes, () => []);
  }

  /** Set by `decide` for a lost message: the name of the fault. */
  get lostBy(): string {
    return this.passage.lostBy;
  }

  add(rule: LinkRule, nowUs: number): void {
    const to = new Uint8Array(this.nodeHashes.length);
    for (const index of rule.to) to[index] = 1;
    // A partial partition chooses its pairs once. It uses the salt from just after its start, so that
    // `orrery explain` varies the pairs even if the partition is the first event that it varies.
    const seedHash = this.seedHash ^ (rule.effect.kind === 'cut-pairs' ? (this.saltAt?.(nowUs + 1) ?? 0) : 0);
    for (const from of rule.from) this.rulesOf[from]!.push(new ActiveRule(rule, seedHash, nowUs, to));
  }

  remove(name: string, senders: readonly number[]): void {
    for (const from of senders) {
      const rules = this.rulesOf[from]!;
      this.rulesOf[from] = rules.filter((rule) => rule.name !== name);
      for (const rule of rules) if (rule.name === name) this.release(rule, rule.kept);
    }
  }

  /** Removes all faults from the links between the given nodes. Other links are unchanged. */
  healWithin(core: readonly number[]): void {
    this.arrivals.healWithin?.(new Set(core.map((index) => this.nodeHashes[index]!)));
    const healed = new Map<Uint8Array, Uint8Array>();
    const without = (to: Uint8Array): Uint8Array => {
      const known = healed.get(to);
      if (known !== undefined) return known;
      const rest = to.slice();
      for (const index of core) rest[index] = 0;
      healed.set(to, rest);
      return rest;
    };
    for (const from of core) {
      const rules = this.rulesOf[from]!;
      for (const rule of rules) rule.to = without(rule.to);
      this.rulesOf[from] = rules.filter((rule) => rule.to.includes(1));
      for (const rule of rules) {
        const freed = rule.kept.filter(({ to }) => rule.to[to] !== 1);
        rule.kept = rule.kept.filter(({ to }) => rule.to[to] === 1);
        this.release(rule, freed);
      }
    }
  }

  /** Clears a node's broken connections, because a restarted process opens new ones. */
  restarted(node: number): void {
    const rules = this.rulesOf[node]!;
    if (rules.length === 0) return;
    this.rulesOf[node] = rules.filter(({ effect }) => effect.kind !== 'half-open' && effect.kind !== 'reconnect');
    for (const { broken } of rules) broken.clear();
  }

  /**
   * Decides whether, when and how often a message arrives. `clock` gives the send time. The clock and the envelope are
   * only read if the sender has an active rule.
   */
  decide(
    from: number,
    to: number,
    typeHash: number,
    occurrence: number,
    clock: { readonly nowUs: number },
    envelope: Envelope | undefined,
  ): void {
    const { nodeHashes } = this;
    const base = this.arrivals.latencyUs(nodeHashes[from]!, nodeHashes[to]!, typeHash, occurrence);
    assert(base >= this.leastUs || base < 0, "a link was faster than the scenario's minLatencyMs");
    this.latencyUs = base;
    this.copyCount = 0;
    if (base < 0) {
      this.latencyUs = LOST;
      this.passage.lostBy = UNLISTED;
      return;
    }
    if (this.rulesOf[from]!.length === 0) return;
    const { passage } = this;
    this.enter(from, to, typeHash, occurrence);
    passage.link ^= this.saltAt?.(clock.nowUs) ?? 0;
    passage.start(clock.nowUs, base, envelope);
    this.applyRules(this.rulesOf[from]!);
    // If the message is lost, any duplicates that other faults made of it are lost too. Otherwise a duplicate could
    // cross a cut link.
    this.copyCount = passage.lostBy === '' ? passage.copyCount : 0;
    if (passage.lostBy !== '') this.latencyUs = LOST;
    else this.latencyUs = passage.keptBy === undefined ? passage.latencyUs : KEPT;
  }

  /**
   * Call this after `decide` to get the latency of a duplicate in microseconds. If a fault holds the duplicate back,
   * the latency counts from its release.
   */
  copyLatencyUs(index: number): number {
    assert(index < this.copyCount, 'the message has no such copy');
    return this.passage.latencyUs + this.passage.copyExtraUs[index]!;
  }

  /** Holds a message, or one of its duplicates, until the fault ends. Call this after `decide` has set `KEPT`. */
  keep(order: number, sentAtUs: number, envelope: Envelope, copy = -1): void {
    const { passage } = this;
    const { keptBy, from, to, link, typeHash, occurrence } = passage;
    assert(keptBy !== undefined, 'no fault is holding this message');
    const fate = drawFate(keptBy.key ^ ORDER, link, typeHash, occurrence);
    const latencyUs = copy < 0 ? passage.latencyUs : this.copyLatencyUs(copy);
    keptBy.kept.push({ from, to, order, sentAtUs, latencyUs, fate, typeHash, envelope });
  }

  takeReleased(): readonly ReleasedMessage[] {
    const { released } = this;
    if (released.length > 0) this.released = [];
    return released;
  }

  /**
   * Removes and returns the held messages on the given links. This includes messages that were just released but have
   * not been sent yet.
   */
  takeKept(from: readonly number[], to: readonly number[]): readonly KeptMessage[] {
    const [senders, receivers] = [new Set(from), new Set(to)];
    const isTaken = (message: ReleasedMessage): boolean =>
      message.lostBy === '' && senders.has(message.from) && receivers.has(message.to);
    const freed = this.released.filter(isTaken);
    if (freed.length > 0) this.released = this.released.filter((message) => !isTaken(message));
    const kept = from.flatMap((sender) =>
      this.rulesOf[sender]!.flatMap((rule) => {
        const taken = rule.kept.filter((message) => receivers.has(message.to));
        if (taken.length > 0) rule.kept = rule.kept.filter((message) => !receivers.has(message.to));
        return taken;
      }),
    );
    return [...freed, ...kept];
  }

  private enter(from: number, to: number, typeHash: number, occurrence: number): void {
    const { passage, nodeHashes } = this;
    const fromHash = nodeHashes[from]!;
    const toHash = nodeHashes[to]!;
    passage.from = from;
    passage.to = to;
    passage.link = foldWord(fromHash, toHash);
    passage.pair = fromHash < toHash ? passage.link : foldWord(toHash, fromHash);
    passage.typeHash = typeHash;
    passage.occurrence = occurrence;
  }

  private applyRules(rules: readonly ActiveRule[]): void {
    const { passage, leastUs } = this;
    for (const rule of rules) {
      if (rule.to[passage.to] === 0) continue;
      applyRule(rule, passage, leastUs);
      if (passage.lostBy !== '') return;
    }
  }

  /**
   * Sends the messages that a `clog` or `hold` fault had held back. After a `hold`, each receiver gets them one
   * microsecond apart. If they arrived at the same instant, the receiver's event queue would sort them back into send
   * order and undo any shuffling.
   */
  private release(rule: ActiveRule, messages: readonly KeptMessage[]): void {
    const { effect } = rule;
    if (messages.length === 0) return;
    const sorted = [...messages].sort((a, b) => a.order - b.order);
    if (effect.kind === 'hold' && effect.order === 'drawn') sorted.sort((a, b) => a.fate - b.fate || a.order - b.order);
    const positions = new Map<number, number>();
    for (const message of sorted) {
      const position = positions.get(message.to) ?? 0;
      positions.set(message.to, position + 1);
      this.letGo(effect.kind === 'hold' ? { ...message, latencyUs: this.leastUs + position } : message);
    }
  }

  /** Sends a message that a fault has released. Other active faults can still drop the message or hold it back. */
  private letGo(message: KeptMessage): void {
    const { from, to } = message;
    this.enter(from, to, 0, 0);
    for (const rule of this.rulesOf[from]!) {
      const { kind } = rule.effect;
      if (rule.to[to] === 0) continue;
      if ((kind === 'clog' || kind === 'hold') && rule.isAfter(message.typeHash)) {
        rule.kept.push(message);
        return;
      }
      if (kind !== 'cut' && kind !== 'cut-pairs') continue;
      this.passage.start(0, 0, undefined);
      applyRule(rule, this.passage, this.leastUs);
      if (this.passage.lostBy === '') continue;
      this.released.push({ ...message, lostBy: rule.name });
      return;
    }
    this.released.push({ ...message, lostBy: '' });
  }
}
