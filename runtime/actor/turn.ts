import type { AnyActorDefinition } from './actor.js';
import type { ActorCell } from './actor-cell.js';
import { LONGEST_ADDRESS, type Address, type AnyAddress, type NodeId } from './address.js';
import { assert, AssertionFailure } from '../assert.js';
import type { ActorStorage, Context, Narrator, ReplyTo, SendOptions, Spawnable } from './context.js';
import {
  copyIfPlain,
  copyPlain,
  deepFreeze,
  findNotPlain,
  isPlain,
  NOT_PLAIN,
  type Message,
  type Plain,
} from '../schema/data.js';
import type { Effect } from './effect.js';
import { SAVED_STATE, SAVED_VERSION, versionOf } from './saved-state.js';
import type { Lsn } from './envelope.js';
import type { Delivery } from './mailbox.js';
import { findUnrecordable, type Observation } from './observation.js';
import type { Calendar, NodePorts, Random } from '../ports.js';
import { assertCopyable, findTooLarge } from '../schema/expansion.js';
import { assertStorable } from '../schema/lost-contents.js';
import { stateToPlain } from '../schema/state-image.js';
import type { PreparedState } from '../storage/prepared-state.js';
import type { NodeStorage, StorageWrite } from '../storage/storage.js';

/**
 * How values passed between actors are isolated. `copy` copies each value. `share` passes it by reference, which suits
 * actors that never mutate what they send or receive. `freeze` also passes the value by reference, but freezes it so
 * that a mutation throws.
 */
export type Isolation = 'copy' | 'freeze' | 'share';

/**
 * A hook for `findLeaks`. `context.spawn` and `context.setTimer` call it synchronously. The hook can then capture a
 * stack trace that shows where the actor or timer was created.
 */
export type Making = (actor: AnyAddress, timer?: string) => void;

// These symbols are registered, because a test runner may load its own copy of Orrery next to the one that defines the actors.
/** The method of the runtime's own context that reports a warning. It is not part of the public `Context`. */
export const WARN = Symbol.for('orrery.warn');
/** The method behind `observeBeforeDurable`. It is not part of the public `Context`. */
export const OBSERVE = Symbol.for('orrery.observeInTurn');

/** The node's interface to `Turn`, the context object that handlers receive. */
export interface TurnHost {
  readonly node: NodeId;
  readonly incarnation: number;
  readonly ports: NodePorts;
  readonly storage: NodeStorage;
  readonly isolation: Isolation;
  readonly making?: Making | undefined;
  nextQuestionId(): number;
  nextWorkId(): number;
  nextUniqueId(): string;
}

/**
 * The `Context` for the current handler call (turn). A node reuses one `Turn` object for all handler calls. Its methods
 * throw if no handler is running.
 */
export class Turn implements Context<Message>, ActorStorage {
  private cell: ActorCell | undefined;
  private delivery: Delivery | undefined;
  private effects: Effect[] = [];
  private writes: StorageWrite[] = [];
  private narrator: Narrator | undefined;
  private pendingLastIndex = 0;
  private readonly warned = new Set<string>();
  /** The copy that storage got of each value that was passed to `prepareSnapshot`. */
  private readonly preparedCopies = new WeakMap<object, Plain>();

  constructor(private readonly host: TurnHost) {}

  start(cell: ActorCell, delivery: Delivery | undefined): void {
    this.cell = cell;
    this.delivery = delivery;
    this.pendingLastIndex = cell.lastIndex;
  }

  /** Ends the handler call and returns its effects and writes. */
  finish(): { effects: readonly Effect[]; writes: readonly StorageWrite[]; lastIndex: number } {
    const { effects, writes, pendingLastIndex } = this;
    this.abandon();
    return { effects, writes, lastIndex: pendingLastIndex };
  }

  /** Ends the handler call and discards its effects. */
  abandon(): void {
    this.cell = undefined;
    this.delivery = undefined;
    this.narrator = undefined;
    if (this.effects.length > 0) this.effects = [];
    if (this.writes.length > 0) this.writes = [];
  }

  private current(): ActorCell {
    assert(this.cell !== undefined, 'a context was used outside of its turn');
    return this.cell;
  }

  /** Takes a value that need not be plain data. Throws if it is too large. */
  private own<T>(value: T, name: string): T {
    const plain = this.ownIfPlain(value);
    if (plain !== NOT_PLAIN) return plain;
    assertCopyable(value, name);
    return this.ownUnchecked(value);
  }

  /** Like `own`, but also throws if storage would lose a part of the value. */
  private ownStored(value: Plain, path: string): Plain {
    const plain = this.ownIfPlain(value);
    if (plain !== NOT_PLAIN) return plain;
    assertStorable(value, path);
    return this.ownUnchecked(value);
  }

  private ownIfPlain<T>(value: T): T | typeof NOT_PLAIN {
    const { isolation } = this.host;
    if (isolation === 'share') return value;
    if (isolation === 'copy') return copyIfPlain(value);
    return isPlain(value) ? deepFreeze(value) : NOT_PLAIN;
  }

  private ownUnchecked<T>(value: T): T {
    return this.host.isolation === 'freeze' ? deepFreeze(value) : copyPlain(value);
  }

  /**
   * Rejects a message that is not plain data. Such a message might work within one process, but would be corrupted or
   * lost on the network.
   */
  private ownMessage(message: Message, what: string, to: string): Message {
    const { type } = (message ?? {}) as Partial<Message>;
    const plain = typeof type === 'string' ? this.ownIfPlain(message) : NOT_PLAIN;
    if (plain !== NOT_PLAIN) return plain;
    const place =
      findNotPlain(message, 'message') ??
      (typeof type === 'string'
        ? 'message: its fields changed while they were read'
        : 'message.type: expected a string');
    throw new AssertionFailure(
      `${this.current().address} ${what} ${String(type)}${to === '' ? '' : ` to ${to}`}, which is not plain data: ${place}; ` +
        'a message can contain only null, booleans, finite numbers, strings, Uint8Array, arrays and plain objects',
    );
  }

  private ownObservation(observation: Observation): Observation {
    const plain = this.ownIfPlain(observation);
    if (plain !== NOT_PLAIN) return plain;
    const tooLarge = findTooLarge(observation);
    const fault = tooLarge === undefined ? findUnrecordable(observation) : `observation: ${tooLarge}`;
    assert(fault === undefined, `${this.current().address} observes ${observation.type}: ${fault}`);
    return this.ownUnchecked(observation);
  }

  get self(): Address<Message> {
    return this.current().address;
  }
  get node(): NodeId {
    return this.host.node;
  }
  get incarnation(): number {
    return this.host.incarnation;
  }
  get sender(): AnyAddress {
    return this.delivery?.from ?? this.current().address;
  }
  get answers(): number {
    return this.delivery !== undefined && this.delivery.correlation < 0 ? -this.delivery.correlation : 0;
  }
  get answerTag(): Plain {
    return this.delivery?.tag ?? null;
  }
  get calendar(): Calendar {
    return this.host.ports.calendar;
  }
  get storage(): ActorStorage {
    return this;
  }

  nowMs(): number {
    return this.host.ports.clock.monotonicUs() / 1000;
  }
  wallMs(): number {
    return this.host.ports.clock.wallUs() / 1000;
  }
  random(purpose: string): Random {
    const { randoms, path } = this.current();
    let stream = randoms.get(purpose);
    if (stream === undefined) {
      stream = this.host.ports.random(`${path}/${purpose}`);
      randoms.set(purpose, stream);
    }
    return stream;
  }
  uniqueId(): string {
    return this.host.nextUniqueId();
  }

  send(to: AnyAddress, message: Message, options?: SendOptions): void {
    this.narrator?.sends(to, message);
    this.sendTo(to, 0, 0, message, options);
  }
  reply(message: Message, options?: SendOptions): void {
    this.answer(this.replyTo(), message, options);
  }
  replyTo(): ReplyTo {
    const delivery = this.delivery;
    assert(delivery !== undefined, 'there is no message to reply to in this turn; use send() instead');
    return {
      to: delivery.from,
      toIncarnation: delivery.correlation > 0 ? delivery.incarnation : 0,
      questionId: Math.max(0, delivery.correlation),
    };
  }
  answer(replyTo: ReplyTo, message: Message, options?: SendOptions): void {
    const { to, toIncarnation, questionId } = replyTo;
    assert(
      isCount(toIncarnation) && isCount(questionId),
      'answer() needs the unmodified object that replyTo() returned',
    );
    this.sendTo(to, toIncarnation, questionId === 0 ? 0 : -questionId, message, options);
  }
  private sendTo(
    to: AnyAddress,
    toIncarnation: number,
    correlation: number,
    message: Message,
    options?: SendOptions,
  ): void {
    this.current();
    assertAddress(to);
    const beforeDurable = options?.beforeDurable === true;
    const owned = this.ownMessage(message, 'sends', to);
    this.effects.push({ kind: 'send', to, toIncarnation, correlation, message: owned, beforeDurable });
  }
  ask(to: AnyAddress, question: Message, options: { readonly timeoutMs: number; readonly tag?: Plain }): number {
    this.current();
    assertAddress(to);
    const questionId = this.host.nextQuestionId();
    const { timeoutMs, tag = null } = options;
    assertDelay('the timeoutMs of an ask', timeoutMs);
    const owned = this.ownMessage(question, 'asks', to);
    this.effects.push({ kind: 'ask', to, questionId, timeoutMs, tag: this.own(tag, 'ask(): tag'), message: owned });
    return questionId;
  }

  setTimer(name: string, delayMs: number, message: Message): void {
    const { address } = this.current();
    assertDelay(`the delay of timer ${name}`, delayMs);
    this.host.making?.(address, name);
    this.effects.push({ kind: 'set-timer', name, delayMs, message: this.ownMessage(message, 'sets a timer for', '') });
  }
  cancelTimer(name: string): void {
    this.current();
    this.effects.push({ kind: 'cancel-timer', name });
  }
  hasTimer(name: string): boolean {
    const cell = this.current();
    for (let i = this.effects.length - 1; i >= 0; i--) {
      const effect = this.effects[i];
      if (effect?.kind === 'set-timer' && effect.name === name) return true;
      if (effect?.kind === 'cancel-timer' && effect.name === name) return false;
    }
    return cell.timers.has(name);
  }

  spawn<C extends Message, P>(name: string, spawnable: Spawnable<C, P>, params: NoInfer<P>): Address<C> {
    const cell = this.current();
    assert(
      /^[A-Za-z0-9._-]{1,128}$/.test(name),
      `invalid actor name ${JSON.stringify(name)}; use 1 to 128 letters, digits, ".", "_" or "-"`,
    );
    const isTaken = cell.children.has(name) || this.effects.some((e) => e.kind === 'spawn' && e.name === name);
    assert(!isTaken, `${cell.address} already has a child named ${name}`);
    const address = `${cell.address}/${name}`;
    assert(address.length <= LONGEST_ADDRESS, `address ${address} exceeds ${LONGEST_ADDRESS} characters`);
    this.host.making?.(address);
    const definition = spawnable as AnyActorDefinition;
    this.effects.push({ kind: 'spawn', name, definition, params: this.own(params, 'spawn(): params') as Plain });
    return address;
  }
  stop(actor: AnyAddress): void {
    const cell = this.current();
    assert(
      actor === cell.address || actor.startsWith(`${cell.address}/`),
      `${cell.address} cannot stop ${actor}; an actor can stop only itself and its descendants`,
    );
    this.effects.push({ kind: 'stop', actor });
  }
  watch(actor: AnyAddress): void {
    this.current();
    assert(actor.startsWith(`${this.host.node}/`), `${actor} is on another node; watch() works only within a node`);
    this.effects.push({ kind: 'watch', actor });
  }
  unwatch(actor: AnyAddress): void {
    this.current();
    this.effects.push({ kind: 'unwatch', actor });
  }

  stash(): void {
    assert(this.delivery !== undefined, 'there is no message to stash in this turn');
    this.effects.push({ kind: 'stash' });
  }
  unstashAll(): void {
    this.current();
    this.effects.push({ kind: 'unstash' });
  }

  save(state: unknown): void {
    const { path: actor, definition } = this.current();
    this.write({ kind: 'put', actor, cell: SAVED_STATE, value: stateToPlain(state) });
    const version = versionOf(definition);
    if (version > 1) this.write({ kind: 'put', actor, cell: SAVED_VERSION, value: version });
  }
  [WARN](kind: string, warning: string, isBug: boolean): void {
    const actor = this.current().path;
    const key = `${kind} ${actor}`;
    if (this.warned.has(key) || this.warned.size >= WARNINGS_MAX) return;
    this.warned.add(key);
    this.host.ports.warn?.({ actor, warning }, isBug);
  }
  observe(observation: Observation): void {
    this[OBSERVE](observation, false);
  }
  [OBSERVE](observation: Observation, beforeDurable: boolean): void {
    this.current();
    this.narrator?.observes(observation);
    this.effects.push({ kind: 'observe', observation: this.ownObservation(observation), beforeDurable });
  }
  get isNarrated(): boolean {
    return this.host.ports.narrate !== undefined;
  }
  narrate(narration: Observation): void {
    this.current();
    if (this.isNarrated) this.effects.push({ kind: 'narrate', narration: this.own(narration, 'narration') });
  }
  narrateBy(narrator: Narrator): void {
    this.current();
    if (this.isNarrated) this.narrator = narrator;
  }
  faultPoint(name: string): boolean {
    const { faultPoint } = this.host.ports;
    return faultPoint !== undefined && faultPoint(name);
  }
  startWork(kind: string, input: Plain, tag: Plain = null): number {
    this.current();
    const workId = this.host.nextWorkId();
    const owned = { input: this.own(input, 'startWork(): input'), tag: this.own(tag, 'startWork(): tag') };
    this.effects.push({ kind: 'start-work', workId, workKind: kind, input: owned.input, tag: owned.tag });
    return workId;
  }
  cancelWork(workId: number): void {
    this.current();
    this.effects.push({ kind: 'cancel-work', workId });
  }
  abortWork(workId: number): void {
    this.current();
    this.effects.push({ kind: 'abort-work', workId });
  }

  private write(write: StorageWrite): void {
    this.narrator?.writes(this.pendingLsn());
    this.writes.push(write);
  }
  put(cell: string, value: Plain): void {
    this.write({ kind: 'put', actor: this.current().path, cell, value: this.ownStored(value, 'put(): value') });
  }
  delete(cell: string): void {
    this.write({ kind: 'delete', actor: this.current().path, cell });
  }
  append(entry: Plain): number {
    const actor = this.current().path;
    const owned = this.ownStored(entry, 'append(): entry');
    const index = ++this.pendingLastIndex;
    this.write({ kind: 'append', actor, index, entry: owned });
    return index;
  }
  truncate(fromIndex: number): void {
    const actor = this.current().path;
    assert(
      Number.isSafeInteger(fromIndex) && fromIndex >= 1,
      `truncate(${fromIndex}): the index must be an integer of at least 1`,
    );
    if (fromIndex > this.pendingLastIndex) return;
    this.pendingLastIndex = fromIndex - 1;
    this.write({ kind: 'truncate', actor, fromIndex });
  }
  compact(uptoIndex: number): void {
    const actor = this.current().path;
    assert(isCount(uptoIndex), `compact(${uptoIndex}): the index must be an integer of at least 0`);
    if (uptoIndex > this.pendingLastIndex) this.pendingLastIndex = uptoIndex;
    this.write({ kind: 'compact', actor, uptoIndex });
  }
  snapshot(value: Plain): void {
    const actor = this.current().path;
    const isPrepared = this.preparedSnapshot(value) === 'ready';
    const owned = isPrepared ? this.preparedCopyOf(value) : this.ownStored(value, 'snapshot(): value');
    this.write({ kind: 'snapshot', actor, value: owned });
  }
  prepareSnapshot(value: Plain): void {
    this.current();
    const owned = this.ownStored(value, 'prepareSnapshot(): value');
    if (typeof value === 'object' && value !== null) this.preparedCopies.set(value, owned);
    this.effects.push({ kind: 'prepare-snapshot', value: owned });
  }
  preparedSnapshot(value: Plain): PreparedState {
    return this.host.storage.preparedSnapshot?.(this.current().path, this.preparedCopyOf(value)) ?? 'absent';
  }
  private preparedCopyOf(value: Plain): Plain {
    return this.preparedCopies.get(value as object) ?? value;
  }
  lastIndex(): number {
    this.current();
    return this.pendingLastIndex;
  }
  pendingLsn(): Lsn {
    return this.host.storage.lastLsn + 1;
  }
  durableLsn(): Lsn {
    return this.host.storage.durableLsn;
  }
}

/** Limits the warnings of a node whose actors keep spawning children with the same problem. */
const WARNINGS_MAX = 64;

function isCount(value: number): boolean {
  return Number.isSafeInteger(value) && value >= 0;
}

function assertAddress(to: AnyAddress): void {
  if (typeof to !== 'string')
    throw new AssertionFailure(`an address must be a string such as "n1/counter", got ${String(to)}`);
}

function assertDelay(what: string, delayMs: number): void {
  if (delayMs < 0 || !Number.isFinite(delayMs))
    throw new AssertionFailure(`${what} must be a finite, non-negative number of milliseconds, got ${delayMs}`);
}

/**
 * Reports a problem that the actor can continue with, once for each `kind` while the node runs. Unlike an observation, a
 * warning does not affect a simulated run or its fingerprint.
 */
export function warn(context: object, kind: string, warning: string): void {
  (context as Partial<Turn>)[WARN]?.(kind, warning, false);
}

/** Like `warn`, for a problem that proves a bug in the user's code. It fails a simulated run. */
export function warnOfBug(context: object, kind: string, warning: string): void {
  (context as Partial<Turn>)[WARN]?.(kind, warning, true);
}

/**
 * Emits an observation without waiting for the disk, so it can overtake the actor's earlier observations. Use
 * it for events that a crash cannot undo. For example, a Raft leader can replicate an attempt's result while its own
 * disk is stalled. The result survives the leader's crash, so the observation of the result must survive too.
 */
export function observeBeforeDurable(context: object, observation: Observation): void {
  (context as Turn)[OBSERVE](observation, true);
}
