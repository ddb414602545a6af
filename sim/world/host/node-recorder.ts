import type { NodeId } from '../../../runtime/actor/address.js';
import type { Message, Plain } from '../../../runtime/schema/data.js';
import type { Envelope } from '../../../runtime/actor/envelope.js';
import type { ObservedRecord } from '../../../runtime/actor/observation.js';
import type { NodeClock } from '../../clock/node-clock.js';
import { lostRecord } from '../../trace/lost-record.js';
import type { BusyInstant } from './busy-instant.js';
import { shownAddress } from '../../process-nodes.js';
import type { NodeWorld } from './node-world.js';

const LOST_IN_FLIGHT = 0x6c6f7374;

/** Lifecycle events that the simulator adds to a node's observations. */
export type LifecycleObservation = {
  readonly type: 'node-crashed' | 'node-paused' | 'node-resumed' | 'node-halted';
};

/**
 * Records a node's activity in the fingerprint, the trace and the effect listener. Records are written out field by
 * field, because spreading into the middle of an object is many times slower.
 */
export class NodeRecorder {
  constructor(
    private readonly world: NodeWorld,
    private readonly index: number,
    private readonly id: NodeId,
    private readonly clock: NodeClock,
    private readonly busyInstant: BusyInstant,
  ) {}

  event(kind: number, order: number, number: number, step: number): void {
    const { chains } = this.world;
    const { index } = this;
    chains.integer(index, this.clock.nowUs);
    chains.integer(index, order);
    chains.word(index, Math.imul(number | 0, 8) + kind);
    chains.word(index, step);
  }

  bytes(kind: 'append' | 'read', file: string, bytes: Uint8Array, step: number): void {
    const { chains, names, hooks } = this.world;
    chains.word(this.index, names.typeOf(file).hash ^ (kind === 'append' ? 0x61707064 : 0x72656164));
    chains.bytes(this.index, bytes);
    hooks.effects?.({
      kind: 'disk',
      node: this.id,
      step,
      atUs: this.clock.nowUs,
      subject: `${kind} ${file}`,
      value: bytes,
    });
  }

  /** Records bytes that a process wrote to a socket or a file. */
  output(subject: string, bytes: Uint8Array, step: number): void {
    this.world.chains.bytes(this.index, bytes);
    this.world.hooks.effects?.({ kind: 'output', node: this.id, step, atUs: this.clock.nowUs, subject, value: bytes });
  }

  /** @param step The step that will handle the message. */
  delivery(envelope: Envelope, step: number, sentAtUs: number): void {
    const { world, index } = this;
    world.chains.word(index, envelope.sequence);
    if (world.settings.deepFingerprint === true) world.chains.plain(index, envelope.message as Message & Plain);
    if (world.trace === undefined) return;
    const { from, to, message, causeStep, sequence } = envelope;
    const atUs = this.clock.nowUs;
    world.trace.add(atUs, index, {
      kind: 'delivery',
      node: this.id,
      step,
      atUs,
      from: shownAddress(this.id, from),
      to,
      type: message.type,
      causeStep,
      sentAtUs,
      sequence,
    });
  }

  /** Records a message in flight that the fault `by` has dropped. */
  loss(envelope: Envelope, step: number, sentAtUs: number, by: string): void {
    const at = { node: this.id, step, atUs: this.clock.nowUs };
    this.world.chains.word(this.index, envelope.sequence ^ LOST_IN_FLIGHT);
    this.world.trace?.add(at.atUs, this.index, lostRecord(at, envelope, sentAtUs, by));
  }

  /** Reports a delivered message to the faults that it may trigger. */
  sighting({ from, message }: Envelope): void {
    const { names, watches } = this.world;
    const sender = names.indexOfAddress(from);
    if (sender < 0) return;
    watches?.message('delivered', sender, this.index, names.typeOf(message.type).hash, this.clock.nowUs);
  }

  narration(made: ObservedRecord): void {
    this.world.narrate(this.index, { ...made, atUs: this.clock.nowUs });
  }

  turn(step: number, actorPath: string, what: string): void {
    const { world, id: node } = this;
    const atUs = this.clock.nowUs;
    const subject = `${actorPath}: ${what}`;
    if (this.busyInstant.isTraced(step, atUs))
      world.trace?.add(atUs, this.index, { kind: 'step', node, step, atUs, what: subject });
    world.beforeTurn?.(node, step);
    world.hooks.effects?.({ kind: 'turn', node, step, atUs, subject, value: null });
  }

  /** Records an observation. Its timestamp is changed from the node's own monotonic time to virtual time. */
  observation(made: ObservedRecord): ObservedRecord {
    // Mutating is safe, because the record was created for this call.
    (made as { atUs: number }).atUs = this.clock.nowUs;
    const { world, index } = this;
    const record = world.hooks.tamper?.observation?.(made) ?? made;
    world.chains.word(index, world.names.typeOf(record.observation.type).hash);
    world.chains.word(index, record.step);
    world.chains.plain(index, record.observation);
    return record;
  }
}
