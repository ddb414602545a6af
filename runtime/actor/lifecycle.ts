import type { ActorSpec, AnyActorDefinition, Durable, StopReason } from './actor.js';
import { ActorCell, DEFAULT_SUPERVISION } from './actor-cell.js';
import { validateActors } from './validate-actors.js';
import type { AnyAddress, NodeId } from './address.js';
import { AssertionFailure } from '../assert.js';
import { copyPlain, type Plain } from '../schema/data.js';
import type { Lsn } from './envelope.js';
import type { Delivery, Signal } from './mailbox.js';
import type { Observation } from './observation.js';
import type { PendingTable } from './pending-table.js';
import { restoreState, SAVED_STATE } from './saved-state.js';
import type { Isolation } from './turn.js';

export interface LifecycleHost {
  readonly cells: Map<AnyAddress, ActorCell>;
  readonly node: NodeId;
  readonly pending: PendingTable;
  readonly isolation: Isolation;
  imageOf(path: string): Durable | undefined;
  nowUs(): number;
  signal(cell: ActorCell, signal: Signal): void;
  /** Puts the signal at the front of the mailbox. */
  signalFirst(cell: ActorCell, signal: Signal): void;
  /**
   * The sequence number of the last record in the write-ahead log, even if that record is not durable yet. A newly
   * spawned actor may recover data that is not durable. Its outputs must therefore wait for this record.
   */
  lastLsn(): Lsn;
  /** Runs the actor's `signals.stopping` handler immediately. */
  runStopping(cell: ActorCell): void;
  observe(cell: ActorCell, observation: Observation): void;
  cancelWork(workId: number): void;
  /** Reports a dead letter. The actor terminated or restarted before it handled the message. */
  deadLetter(reason: 'no-such-actor' | 'restarted', cell: ActorCell, delivery: Delivery): void;
  diagnose(cell: ActorCell, error: unknown): void;
  /** Halts the node, because a root actor could not be kept alive. */
  escalate(reason: string): void;
}

/** Starts, stops and restarts the actors of a node. */
export class Lifecycle {
  private readonly roots: ActorCell[] = [];

  constructor(private readonly host: LifecycleHost) {}

  startRoots(specs: readonly ActorSpec[], recovered: Pick<ReadonlyMap<string, Durable>, 'get'> | undefined): void {
    const fault = validateActors(this.host.node, specs);
    if (fault !== undefined) return this.host.escalate(fault);
    for (const spec of specs) {
      const supervision = spec.supervision ?? DEFAULT_SUPERVISION;
      const address = `${this.host.node}/${spec.name}`;
      const cell = new ActorCell(
        address,
        spec.name,
        spec.name,
        spec.definition,
        copyPlain(spec.params) as Plain,
        undefined,
        supervision,
      );
      this.roots.push(cell);
      this.initialise(cell, recovered?.get(spec.name));
    }
  }

  /** Starts new roots from their stored data. The earlier roots keep running, but no longer stop or restart with them. */
  replaceRoots(specs: readonly ActorSpec[]): void {
    this.roots.length = 0;
    this.startRoots(specs, { get: (path) => this.host.imageOf(path) });
  }

  spawnChild(parent: ActorCell, name: string, definition: AnyActorDefinition, params: Plain): void {
    const supervision = parent.definition.supervises ?? DEFAULT_SUPERVISION;
    const cell = new ActorCell(
      `${parent.address}/${name}`,
      `${parent.path}/${name}`,
      name,
      definition,
      params,
      parent,
      supervision,
    );
    parent.children.set(name, cell);
    const durable = this.host.imageOf(cell.path);
    cell.restOn(durable === undefined ? parent.restsOnLsn : this.host.lastLsn());
    this.initialise(cell, durable);
  }

  /**
   * Stops the actor at an address. The actor's final outputs wait until the write-ahead log is durable up to `stamp`.
   * Otherwise other nodes could learn of the stop, and a crash could then undo it.
   */
  stopAt(address: AnyAddress, stamp: Lsn): void {
    const cell = this.host.cells.get(address);
    if (cell === undefined) return;
    cell.restOn(stamp);
    this.terminate(cell, 'stopped');
  }

  stopRoots(): void {
    for (const root of [...this.roots].reverse()) this.terminate(root, 'stopped');
  }

  /** Removes the roots and their descendants without calling any handler. */
  dropRoots(): void {
    const cells = this.roots.splice(0);
    for (const cell of cells) {
      cells.push(...cell.children.values());
      cell.isAlive = false;
      this.host.pending.forgetAll(cell);
      this.host.cells.delete(cell.address);
    }
  }

  watch(watcher: ActorCell, address: AnyAddress): void {
    const watched = this.host.cells.get(address);
    if (watched === undefined) {
      // The watched actor may have terminated because of a write that is not durable yet. The runtime does not know
      // which write. So the watcher's outputs must wait until all earlier writes are durable.
      const stamp = this.host.lastLsn();
      return this.host.signal(watcher, { kind: 'terminated', ended: address, reason: 'stopped', stamp });
    }
    watched.watchers.add(watcher);
    watcher.watching.add(watched);
  }

  unwatch(watcher: ActorCell, address: AnyAddress): void {
    const watched = this.host.cells.get(address);
    if (watched === undefined) return;
    watched.watchers.delete(watcher);
    watcher.watching.delete(watched);
  }

  /**
   * Called when an actor's handler threw. The handler's effects are discarded, but the state may be half-changed, so
   * the actor is restarted or stopped, never resumed.
   */
  failed(cell: ActorCell, error: unknown): void {
    if (!cell.isAlive) return;
    const isAssertion = error instanceof AssertionFailure;
    this.host.diagnose(cell, error);
    this.host.observe(cell, { type: 'actor-failed', actor: cell.path, assertion: isAssertion });
    if (cell.isEnding) return;
    const { strategy } = cell.supervision;
    if (strategy === 'escalate') return this.escalate(cell);
    if (strategy === 'stop' || isAssertion) return this.giveUp(cell, 'failed');
    if (!cell.mayRestart(this.host.nowUs())) return this.giveUp(cell, 'gave-up');
    const group = strategy === 'one-for-all' ? this.siblings(cell) : [cell];
    for (const member of group) {
      member.restOn(cell.restsOnLsn);
      this.restart(member);
    }
  }

  private siblings(cell: ActorCell): readonly ActorCell[] {
    return cell.parent === undefined ? [...this.roots] : [...cell.parent.children.values()];
  }

  private escalate(cell: ActorCell): void {
    if (cell.parent === undefined) return this.host.escalate(`actor ${cell.path} failed and its supervision escalates`);
    const { parent } = cell;
    parent.restOn(cell.restsOnLsn);
    this.terminate(cell, 'failed');
    this.failed(parent, new Error(`child ${cell.name} failed`));
  }

  /**
   * Permanently stops an actor that cannot be restarted. If it is a root actor, the whole node halts, so that the
   * failure is noticed and the node can be restarted.
   */
  private giveUp(cell: ActorCell, reason: StopReason): void {
    this.terminate(cell, reason);
    if (cell.parent === undefined) this.host.escalate(`root actor ${cell.path} ended: ${reason}`);
  }

  private restart(cell: ActorCell): void {
    // With `one-for-all`, the siblings restart one after another. If an earlier restart failed, this actor may have
    // been terminated in the meantime.
    if (!cell.isAlive) return;
    this.terminateChildren(cell);
    this.dropPending(cell);
    this.dropStash(cell, 'restarted');
    cell.randoms.clear();
    this.host.observe(cell, { type: 'actor-restarted', actor: cell.path });
    this.initialise(cell, this.host.imageOf(cell.path));
  }

  /** Builds the state of a new or restarted actor and schedules its `start` handler. */
  private initialise(cell: ActorCell, durable: Durable | undefined): void {
    const { definition } = cell;
    // Copy the parameters, so that a restart gets the originals even if the actor has modified them.
    const params = copyPlain(cell.params);
    this.host.cells.set(cell.address, cell);
    try {
      if (durable !== undefined && definition.recover !== undefined)
        cell.state = definition.recover(this.own(durable), params);
      else if (durable?.cells.has(SAVED_STATE) === true) cell.state = restoreState(definition, durable.cells);
      else cell.state = definition.init(params);
    } catch (error) {
      return this.failed(cell, error);
    }
    cell.lastIndex = durable === undefined ? 0 : durable.log.firstIndex + durable.log.entries.length - 1;
    const isStartDue = cell.mailbox.first?.kind === 'start';
    if (definition.start !== undefined && !isStartDue) this.host.signalFirst(cell, { kind: 'start' });
  }

  /** Storage copies everything that it returns, except for a snapshot's large byte arrays. */
  private own(durable: Durable): Durable {
    return this.host.isolation === 'share' ? durable : { ...durable, snapshot: copyPlain(durable.snapshot) };
  }

  private dropPending(cell: ActorCell): void {
    for (const workId of this.host.pending.forgetAll(cell)) this.host.cancelWork(workId);
  }

  /** Reports stashed messages as dead letters, so that the senders can find out that the messages were not handled. */
  private dropStash(cell: ActorCell, reason: 'no-such-actor' | 'restarted'): void {
    for (const delivery of cell.stashed) this.host.deadLetter(reason, cell, delivery);
    cell.stashed = [];
  }

  private terminate(cell: ActorCell, reason: StopReason): void {
    if (!cell.isAlive || cell.isEnding) return;
    cell.isEnding = true;
    this.terminateChildren(cell);
    if (reason === 'stopped' && cell.definition.signals?.stopping !== undefined) {
      this.host.runStopping(cell);
      this.terminateChildren(cell);
    }
    cell.isAlive = false;
    this.dropPending(cell);
    this.host.cells.delete(cell.address);
    cell.parent?.children.delete(cell.name);
    if (cell.parent === undefined) this.roots.splice(this.roots.indexOf(cell), 1);
    this.dropStash(cell, 'no-such-actor');
    for (let letter = cell.mailbox.shift(); letter !== undefined; letter = cell.mailbox.shift()) {
      if (letter.kind === 'message') this.host.deadLetter('no-such-actor', cell, letter);
    }
    for (const watched of cell.watching) watched.watchers.delete(cell);
    for (const watcher of cell.watchers) {
      watcher.watching.delete(cell);
      this.host.signal(watcher, { kind: 'terminated', ended: cell.address, reason, stamp: cell.restsOnLsn });
    }
  }

  /** Terminates children in reverse spawn order. */
  private terminateChildren(cell: ActorCell): void {
    for (const child of [...cell.children.values()].reverse()) {
      child.restOn(cell.restsOnLsn);
      this.terminate(child, 'stopped');
    }
  }
}
