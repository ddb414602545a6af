import { required } from '../../../runtime/assert.js';
import { copyPlain } from '../../../runtime/schema/data.js';
import type { Envelope } from '../../../runtime/actor/envelope.js';
import type { NodeClock } from '../../clock/node-clock.js';
import { KEPT } from '../../network/links.js';
import { lostRecord } from '../../trace/lost-record.js';
import type { DeadLetterCounter } from './dead-letter-counter.js';
import type { NodeWorld } from './node-world.js';
import { effectEnvelope, type OpenWork } from './simulated-work.js';

export type PendingEffects = Pick<OpenWork, 'effects'> & Partial<OpenWork>;

/** Sends a node's messages. Each message's link decides whether and when it arrives. */
export class Outgoing {
  /** The number of messages sent, by type id and then by receiver. */
  private readonly sentCounts: Uint32Array[] = [];
  private effectSequence = 0;

  constructor(
    private readonly world: NodeWorld,
    private readonly index: number,
    private readonly clock: NodeClock,
    private readonly nextOrder: () => number,
    private readonly deadLetters: DeadLetterCounter,
  ) {}

  send(envelope: Envelope): void {
    const { world, index, clock } = this;
    const { names, links, chains } = world;
    const to = names.indexOfAddress(envelope.to);
    const type = names.typeOf(envelope.message.type);
    chains.word(index, Math.imul(to + 2, 0x01000193) ^ type.hash);
    if (to < 0) return this.deadLetters.add({ reason: 'unknown-peer', ...envelope });
    if (world.frameLimit.isExceededBy(envelope)) return this.deadLetters.add({ reason: 'too-large', ...envelope });
    const occurrence = this.countSent(type.id, to);
    world.watches?.message('sent', index, to, type.hash, clock.nowUs);
    world.hooks.onSend?.(
      {
        from: names.nodes[index]!,
        to: names.nodes[to]!,
        type: envelope.message.type,
        occurrence: occurrence + 1,
        sentAtUs: clock.nowUs,
      },
      envelope,
    );
    links.decide(index, to, type.hash, occurrence, clock, envelope);
    const { latencyUs, copyCount } = links;
    chains.word(index, latencyUs);
    if (latencyUs >= 0) world.deliver(to, clock.nowUs + latencyUs, this.nextOrder(), clock.nowUs, this.owned(envelope));
    else if (latencyUs === KEPT) links.keep(this.nextOrder(), clock.nowUs, this.owned(envelope));
    else this.recordLost(envelope, links.lostBy);
    if (copyCount > 0) this.sendCopies(to, envelope);
  }

  /** Sends the side effects of an operation, which need no actor. */
  sendEffects(work: PendingEffects, step: number): void {
    if (work.isCancelled === true && work.survivesCancel !== true) return;
    const node = required(this.world.names.nodes[this.index], "the sender's id");
    for (const { to, message } of work.effects)
      this.send(effectEnvelope(node, ++this.effectSequence, step, to, message));
  }

  private sendCopies(to: number, envelope: Envelope): void {
    const { world, index, clock } = this;
    const { links, chains } = world;
    const isKept = links.latencyUs === KEPT;
    for (let copy = 0; copy < links.copyCount; copy++) {
      const latencyUs = links.copyLatencyUs(copy);
      chains.word(index, latencyUs);
      const own = withOwnMessage(envelope);
      if (isKept) links.keep(this.nextOrder(), clock.nowUs, own, copy);
      else world.deliver(to, clock.nowUs + latencyUs, this.nextOrder(), clock.nowUs, own);
    }
  }

  /**
   * Copies a message if it is frozen, so that the receiver can modify it, just as in a run that does not freeze
   * messages.
   */
  private owned(envelope: Envelope): Envelope {
    return this.world.settings.freezeMessages === true ? withOwnMessage(envelope) : envelope;
  }

  private recordLost(envelope: Envelope, by: string): void {
    const { world, index, clock } = this;
    if (world.trace === undefined) return;
    const at = { node: world.names.nodes[index]!, step: envelope.causeStep, atUs: clock.nowUs };
    world.trace.add(clock.nowUs, index, lostRecord(at, envelope, clock.nowUs, by));
  }

  private countSent(typeId: number, to: number): number {
    const counts = (this.sentCounts[typeId] ??= new Uint32Array(this.world.names.nodes.length));
    return counts[to]!++;
  }
}

function withOwnMessage(envelope: Envelope): Envelope {
  return { ...envelope, message: copyPlain(envelope.message) };
}
