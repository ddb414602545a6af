import type { ActorSpec } from './actor.js';
import type { ActorCell } from './actor-cell.js';
import { isAddress, nodeOf, type AnyAddress, type NodeId } from './address.js';
import type { DeadLetterReason } from './dead-letter.js';
import { Dispatcher, type PickPolicy } from './run-queue.js';
import type { Effect, StopEffect } from './effect.js';
import type { Envelope, Lsn } from './envelope.js';
import { callHandler, describeStrayHandlers } from './handler-call.js';
import { Lifecycle } from './lifecycle.js';
import { LocalMail } from './local-mail.js';
import type { Delivery, Letter } from './mailbox.js';
import { Outputs } from './outputs.js';
import { CONTINUE_TOKEN, type NodePorts, type WorkResult } from '../ports.js';
import type { NodeStorage, RecoveredStorage, StorageFactory, StorageWrite } from '../storage/storage.js';
import { PendingTable } from './pending-table.js';
import { Turn, type Isolation, type Making, type TurnHost } from './turn.js';

export interface ActorNodeOptions {
  readonly node: NodeId;
  /** The root actors, started in this order at every start of the node. */
  readonly actors: readonly ActorSpec[];
  readonly ports: NodePorts;
  readonly storage: StorageFactory;
  readonly pick: PickPolicy;
  /** Whether values that pass between actors are copied, shared or frozen. Default `copy`. */
  readonly isolation?: Isolation;
  /** Validate messages from other nodes against the receiver's message set. Enable this for a real network. */
  readonly checkIncoming?: boolean;
  /**
   * The node yields to its host after this many handler calls (turns) for one event. Default 1,000. With `Infinity` it
   * never yields, and halts after 100,000.
   */
  readonly yieldsAfterTurns?: number;
  /**
   * The number of handler calls (turns) that the node made before this start. Hosts set it to keep step numbers
   * increasing across restarts. Default 0.
   */
  readonly stepsBefore?: number;
  /**
   * The minimum incarnation number. The incarnation counts the node's starts and is stored on disk. Set this when a
   * node has lost its disk and is replaced under the same id. Default 1.
   */
  readonly leastIncarnation?: number;
  /** Follows the incarnation in `uniqueId()`. An incarnation number comes again if the disk is emptied or restored. */
  readonly idTag?: string | undefined;
  /** Called before each handler call, with the step number and the message type or signal kind. */
  readonly beforeTurn?: (step: number, actorPath: string, what: string) => void;
  /** Called after a handler returns. Receives the handler's effects and writes before they are applied. */
  readonly afterTurn?: (actorPath: string, effects: readonly Effect[], writes: readonly StorageWrite[]) => void;
  readonly making?: Making | undefined;
}

export type NodeStatus = 'opening' | 'up' | 'halted' | 'stopped';

/** The default of `yieldsAfterTurns`. */
export const YIELDS_AFTER_TURNS = 1000;
/** Where a node cannot yield, it gives up on an exchange after this many turns. */
const TURNS_WITHOUT_YIELD_MAX = 100_000;

/**
 * A node: a set of actors that share a run queue and a write-ahead log, and that crash and restart together. The host
 * drives the node through `start`, `receive`, `timerFired`, `workDone`, `stop` and the disk callbacks. Each of these
 * calls runs actor handlers until the node is idle or yields. To yield, it sets the timer `CONTINUE_TOKEN`, and leaves
 * the remaining messages in their mailboxes. All output goes through `NodePorts`. The node never blocks, and does not
 * know whether it is simulated.
 */
export class ActorNode implements TurnHost {
  readonly node: NodeId;
  readonly ports: NodePorts;
  readonly storage: NodeStorage;
  /** A host may change it between two turns. */
  isolation: Isolation;
  readonly making: Making | undefined;
  status: NodeStatus = 'opening';
  incarnation = 0;
  /** The number of handler calls (turns) so far, including `stepsBefore`. A turn is identified as `node:step`. */
  step = 0;
  lamport = 0;

  private readonly cells = new Map<AnyAddress, ActorCell>();
  private readonly dispatcher: Dispatcher;
  private readonly mail: LocalMail;
  private readonly outputs: Outputs;
  private readonly turn: Turn;
  private readonly pending: PendingTable;
  private readonly lifecycle: Lifecycle;
  private readonly awaitingDurable = new Set<ActorCell>();
  private recovered: RecoveredStorage | undefined;
  private incarnationLsn: Lsn = 0;
  private uniqueIds = 0;
  private isRunning = false;
  /** True while the timer `CONTINUE_TOKEN` is set. */
  private hasYielded = false;

  constructor(private readonly options: ActorNodeOptions) {
    this.node = options.node;
    this.ports = options.ports;
    this.isolation = options.isolation ?? 'copy';
    this.making = options.making;
    this.step = options.stepsBefore ?? 0;
    this.dispatcher = new Dispatcher(options.pick);
    this.storage = options.storage({
      recovered: (found) => this.onRecovered(found),
      durable: (lsn) => this.onDurable(lsn),
      failed: (reason) => this.halt(reason),
    });
    this.outputs = new Outputs(this);
    this.turn = new Turn(this);
    this.pending = new PendingTable(this.ports, (cell, letter) => this.mail.deliver(cell, letter));
    this.mail = new LocalMail({
      cells: this.cells,
      dispatcher: this.dispatcher,
      pending: this.pending,
      overflowed: (cell) => this.lifecycle.failed(cell, new Error('mailbox full')),
      reportDeadLetter: (letter) => this.ports.deadLetter?.(letter),
    });
    this.lifecycle = new Lifecycle({
      cells: this.cells,
      node: this.node,
      pending: this.pending,
      isolation: this.isolation,
      imageOf: (path) => this.storage.imageOf(path),
      nowUs: () => this.ports.clock.monotonicUs(),
      lastLsn: () => this.storage.lastLsn,
      signal: (cell, signal) => this.mail.deliver(cell, signal),
      signalFirst: (cell, signal) => {
        cell.mailbox.unshift([signal]);
        this.dispatcher.markReady(cell);
      },
      runStopping: (cell) => this.runTurn(cell, { kind: 'stopping' }),
      observe: (cell, observation) => this.outputs.observe(cell, observation),
      cancelWork: (workId) => this.outputs.cancelWork(workId),
      deadLetter: (reason, cell, delivery) => this.mail.lose(reason, cell.address, delivery),
      diagnose: (cell, error) => this.ports.diagnose?.({ actor: cell.path, step: this.step, error }),
      escalate: (reason) => this.halt(reason),
    });
  }

  /**
   * Opens the storage. The actors start once the stored data has been recovered and the node's new incarnation number
   * is on disk.
   */
  start(): void {
    this.storage.open();
  }

  /** Delivers a message from another node. Drops it if the node is not up or the actor does not exist. */
  receive(envelope: Envelope): void {
    if (this.status !== 'up') return this.mail.lose('not-up', envelope.to, envelope);
    if (envelope.lamport > this.lamport) this.lamport = envelope.lamport;
    if (envelope.toIncarnation !== 0 && envelope.toIncarnation !== this.incarnation) {
      // `incarnation` counts this node's starts and is stored on disk. If a peer replies to incarnation 5 while this
      // node is at incarnation 2, the disk has lost the record of at least three starts, so the node must not continue.
      if (envelope.toIncarnation > this.incarnation)
        return this.halt(lostDiskMessage(this.node, this.incarnation, envelope));
      return this.mail.lose('other-incarnation', envelope.to, envelope);
    }
    this.mail.route(envelope.to, envelope, 0, this.options.checkIncoming === true);
    this.runOrYield();
  }

  timerFired(token: number): void {
    if (this.status !== 'up') return;
    if (token === CONTINUE_TOKEN) this.hasYielded = false;
    else this.pending.fire(token);
    this.runOrYield();
  }

  /** Called by the host when an external operation has finished. See `Context.startWork`. */
  workDone(workId: number, result: WorkResult): void {
    if (this.status !== 'up') return;
    this.pending.finishWork(workId, result);
    this.runOrYield();
  }

  /**
   * Stops all actors in reverse start order. Their final writes and messages still take effect. An exchange of local
   * messages that is in progress gets up to 100,000 more turns first.
   */
  stop(): void {
    if (this.status === 'up') this.runTurns(TURNS_WITHOUT_YIELD_MAX);
    if (this.status === 'up') {
      this.lifecycle.stopRoots();
      this.runOrYield();
    }
    if (this.status !== 'halted') this.status = 'stopped';
  }

  /** Returns an actor's live state, not a copy. A tool must copy the state before passing it on. */
  stateOf(actorPath: string): unknown {
    return this.cells.get(`${this.node}/${actorPath}`)?.state;
  }

  actorPaths(): readonly string[] {
    return [...this.cells.values()].map((cell) => cell.path);
  }

  /** The names of each live actor's active timers, by address. */
  timersByActor(): ReadonlyMap<AnyAddress, readonly string[]> {
    return new Map([...this.cells].map(([address, cell]) => [address, cell.timers.keys()]));
  }

  get deadLetters(): number {
    return [...this.deadLetterCounts.values()].reduce((sum, count) => sum + count, 0);
  }

  get deadLetterCounts(): ReadonlyMap<DeadLetterReason, number> {
    return this.mail.deadLetterCounts;
  }

  /** The number of outputs that are waiting for a write to become durable. */
  get heldOutputs(): number {
    return this.outputs.heldCount;
  }

  /** Human-readable descriptions of everything that the actors are waiting for. */
  waits(): readonly string[] {
    return this.pending.describe();
  }

  /**
   * Returns each actor's in-memory values and queue lengths, keyed by actor path. Tools use this to detect unbounded
   * growth.
   */
  holdings(): Readonly<Record<string, { readonly values: object; readonly lengths: Record<string, number> }>> {
    return Object.fromEntries(
      [...this.cells.values()].map((cell) => [
        cell.path,
        { values: { state: cell.state, stored: this.storage.imageOf(cell.path) }, lengths: cell.lengths() },
      ]),
    );
  }

  nextQuestionId(): number {
    return this.pending.nextQuestionId();
  }
  nextWorkId(): number {
    return this.pending.nextWorkId();
  }
  nextUniqueId(): string {
    return `${this.node}-${this.incarnation}${this.options.idTag ?? ''}-${++this.uniqueIds}`;
  }

  private onRecovered(found: RecoveredStorage): void {
    this.recovered = found;
    this.incarnation = Math.max(found.incarnation + 1, this.options.leastIncarnation ?? 1);
    this.incarnationLsn = this.storage.appendIncarnation(this.incarnation);
  }

  private onDurable(lsn: Lsn): void {
    if (this.status === 'opening' && this.recovered !== undefined && lsn >= this.incarnationLsn) {
      this.status = 'up';
      const { actors, incarnation, lastLsn, tornBytes } = this.recovered;
      this.recovered = undefined;
      this.outputs.observeNode({
        type: 'node-started',
        incarnation: this.incarnation,
        recoveredLsn: lastLsn,
        tornBytes,
      });
      this.lifecycle.startRoots(this.options.actors, incarnation === 0 ? undefined : actors);
    }
    // A stopped node must release its outputs too, because the actors' last messages may have been waiting for this
    // sync.
    if (this.status === 'up' || this.status === 'stopped') this.outputs.releaseUpTo(lsn);
    if (this.status !== 'up') return;
    for (const cell of this.awaitingDurable) {
      if (cell.notifiedDurableLsn >= lsn) continue;
      cell.notifiedDurableLsn = lsn;
      if (cell.lastWriteLsn <= lsn) this.awaitingDurable.delete(cell);
      this.mail.deliver(cell, { kind: 'durable' });
    }
    this.runOrYield();
  }

  private halt(reason: string): void {
    if (this.status === 'halted') return;
    this.status = 'halted';
    this.dispatcher.clear();
    this.outputs.clear();
    this.ports.halted(reason);
  }

  private runOrYield(): void {
    // A port can call back into the node synchronously, while `runTurns` is further up the stack. Its loop will also
    // handle the newly queued messages.
    if (this.isRunning) return;
    const { yieldsAfterTurns = YIELDS_AFTER_TURNS } = this.options;
    if (this.hasYielded) return this.keepUpWithInput(yieldsAfterTurns);
    this.runTurns(Math.min(yieldsAfterTurns, TURNS_WITHOUT_YIELD_MAX + 1));
    if (this.dispatcher.size === 0 || this.status !== 'up') return;
    if (yieldsAfterTurns === Infinity)
      return this.halt(`endless loop: more than ${TURNS_WITHOUT_YIELD_MAX} turns in one event`);
    this.hasYielded = true;
    this.ports.timers.set(CONTINUE_TOKEN, 0);
  }

  /**
   * Handles an input that arrives after a yield. Each ready actor gets a turn, and the node goes on until no more letters
   * wait than before the input. So a burst of inputs neither overflows a mailbox nor continues the long exchange for long.
   * An input that starts a long exchange itself may leave one letter.
   */
  private keepUpWithInput(yieldsAfterTurns: number): void {
    const { mail } = this;
    const readyCount = this.dispatcher.size;
    this.runTurns(TURNS_WITHOUT_YIELD_MAX, (turns) =>
      turns < yieldsAfterTurns ? turns >= readyCount && mail.backlogGrowth <= 0 : mail.backlogGrowth <= 1,
    );
  }

  private runTurns(maxTurns: number, isEnough?: (turns: number) => boolean): void {
    if (this.isRunning) return;
    this.isRunning = true;
    try {
      for (let turns = 0; turns < maxTurns && this.status !== 'halted';) {
        if (isEnough?.(turns) === true) return;
        const cell = this.dispatcher.next();
        if (cell === undefined) return;
        const letter = cell.mailbox.shift();
        if (letter === undefined || !cell.isAlive) continue;
        this.mail.backlogGrowth--;
        if (cell.mailbox.length > 0) this.dispatcher.markReady(cell);
        if (letter.kind === 'message' && !this.pending.claimTimer(cell, letter)) continue;
        this.runTurn(cell, letter);
        turns++;
      }
    } finally {
      this.isRunning = false;
      this.mail.backlogGrowth = 0;
    }
  }

  private runTurn(cell: ActorCell, letter: Letter): void {
    this.step++;
    this.lamport++;
    this.options.beforeTurn?.(this.step, cell.path, letter.kind === 'message' ? letter.message.type : letter.kind);
    const delivery = letter.kind === 'message' ? letter : undefined;
    if (letter.kind === 'message' || letter.kind === 'terminated') cell.restOn(letter.stamp);
    this.turn.start(cell, delivery);
    let effects: readonly Effect[];
    try {
      this.callGuarded(cell, letter);
      effects = this.commitTurn(cell);
    } catch (error) {
      this.turn.abandon();
      this.lifecycle.failed(cell, error);
      return;
    }
    for (const effect of effects) if (effect.kind !== 'stop') this.apply(cell, delivery, effect);
    // Actors are stopped after all other effects. A handler may set a timer and also stop its own actor. The timer must
    // be set first, so that stopping the actor cancels it.
    for (const effect of effects) if (effect.kind === 'stop') this.lifecycle.stopAt(effect.actor, cell.restsOnLsn);
  }

  /**
   * Appends the handler's writes to the log and returns its effects. Throws if the storage rejects the record. In that
   * case nothing is written and the effects are discarded.
   */
  private commitTurn(cell: ActorCell): readonly Effect[] {
    const { effects, writes, lastIndex } = this.turn.finish();
    this.options.afterTurn?.(cell.path, effects, writes);
    if (writes.length === 0) return effects;
    cell.lastWriteLsn = this.storage.append(writes);
    cell.lastIndex = lastIndex;
    cell.restOn(cell.lastWriteLsn);
    if (cell.definition.signals?.durable !== undefined) this.awaitingDurable.add(cell);
    return effects;
  }

  private callGuarded(cell: ActorCell, letter: Letter): void {
    const { guard } = this.ports;
    if (guard === undefined) return this.call(cell, letter);
    guard.enter(this.node, cell.path, this.step);
    try {
      this.call(cell, letter);
    } finally {
      guard.leave();
    }
  }

  private call(cell: ActorCell, letter: Letter): void {
    const isHandled = callHandler(cell, letter, this.turn, this.storage.durableLsn);
    if (isHandled || letter.kind !== 'message') return;
    this.mail.lose('unhandled', cell.address, letter, describeStrayHandlers(cell.definition));
  }

  private apply(cell: ActorCell, delivery: Delivery | undefined, effect: Exclude<Effect, StopEffect>): void {
    switch (effect.kind) {
      case 'send': {
        const { to, toIncarnation, correlation, message, beforeDurable } = effect;
        return this.send(cell, delivery, to, toIncarnation, correlation, message, beforeDurable);
      }
      case 'ask':
        this.pending.addQuestion(cell, effect.questionId, effect.to, effect.timeoutMs, effect.tag);
        return this.send(cell, delivery, effect.to, 0, effect.questionId, effect.message, false);
      case 'set-timer':
        return this.pending.setTimer(cell, effect.name, effect.delayMs, effect.message);
      case 'cancel-timer':
        return this.pending.cancelTimer(cell, effect.name);
      case 'spawn':
        return this.lifecycle.spawnChild(cell, effect.name, effect.definition, effect.params);
      case 'watch':
        return this.lifecycle.watch(cell, effect.actor);
      case 'unwatch':
        return this.lifecycle.unwatch(cell, effect.actor);
      case 'stash':
        if (delivery !== undefined) this.mail.stash(cell, delivery);
        return;
      case 'unstash':
        return this.mail.unstash(cell);
      case 'prepare-snapshot':
        return this.storage.prepareSnapshot?.(cell.path, effect.value);
      case 'observe':
        return this.outputs.observe(cell, effect.observation, effect.beforeDurable);
      case 'narrate':
        return this.outputs.narrate(cell, effect.narration);
      case 'start-work':
        this.pending.addWork(cell, effect.workId, effect.tag);
        return this.outputs.startWork(cell, effect.workId, effect.workKind, effect.input);
      case 'cancel-work':
        this.pending.forgetWork(effect.workId);
        return this.outputs.cancelWork(effect.workId);
      case 'abort-work':
        return this.outputs.abortWork(cell, effect.workId);
    }
  }

  private send(
    cell: ActorCell,
    delivery: Delivery | undefined,
    to: AnyAddress,
    toIncarnation: number,
    correlation: number,
    message: Envelope['message'],
    beforeDurable: boolean,
  ): void {
    const traceparent = delivery?.traceparent ?? '';
    const { incarnation } = this;
    const mail = { from: cell.address, incarnation, correlation, traceparent, message };
    if (!this.cells.has(to) && nodeOf(to) !== this.node) {
      if (!isAddress(to)) return this.mail.lose('no-such-actor', to, mail, 'not a valid address; use node/actor');
      return this.outputs.send(cell, traceparent, to, toIncarnation, correlation, message, beforeDurable);
    }
    if (toIncarnation !== 0 && toIncarnation !== incarnation) return this.mail.lose('other-incarnation', to, mail);
    this.mail.route(to, mail, cell.restsOnLsn, false);
  }
}

function lostDiskMessage(node: NodeId, incarnation: number, { from, toIncarnation }: Envelope): string {
  return (
    `the disk of ${node} has been lost or replaced: it is at incarnation ${incarnation}, but ${from} replied to incarnation ` +
    `${toIncarnation}; restore the disk, or give the node a new name`
  );
}

/** Like `node.waits()`, without one actor's timers. This is not a method, because `ActorNode` is a public class. */
export function waitsExceptTimersOf(node: ActorNode | undefined, path: string | undefined): readonly string[] {
  return node?.['pending'].describe(path) ?? [];
}

/** The addresses of the actors that are waiting for a turn. */
export function readyActorsOf(node: ActorNode): readonly AnyAddress[] {
  return [...node['cells'].values()].flatMap((cell) => (cell.isReady ? cell.address : []));
}
