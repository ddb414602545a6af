import type { CrashKind } from '../disk/index.js';
import { drawFate, foldWord, hashText, scaleFate } from '../fate.js';
import type { LinkRule } from '../network/link-rule.js';
import type { TraceRecord } from '../run.js';
import type { Setup } from '../setup.js';
import type { Command } from './command.js';
import type { DiskFaultStart } from './active-disk-faults.js';
import type { FaultPointRule } from './active-fault-points.js';
import { isAimed } from './aiming/activity.js';
import { FaultSchedule, type DueFault } from './fault-schedule.js';
import { NodeHolds } from './node-holds.js';
import type { FaultPlan, PlannedFault } from './plan.js';
import type { ConnectionFault, DatabaseFault, DirectedLinks, WorldControl } from './world-control.js';

/**
 * Executes a fault plan. It converts faults that are due into commands for the threads that host the nodes, and
 * enforces the limits on how many servers can be down or lose data. It also tracks which faults keep each node down or
 * paused, and which faults must be undone when the fault phase ends.
 */
export class FaultLedger implements WorldControl {
  readonly schedule: FaultSchedule;
  /** How often each kind of fault was injected. */
  readonly counts: Record<string, number> = {};
  readonly trace: (TraceRecord & { readonly kind: 'fault' })[] = [];

  private commands: Command[] = [];
  readonly active: DueFault[] = [];
  onBegin: ((fault: DueFault) => void) | undefined;
  private readonly holds: NodeHolds;
  private readonly isUp: boolean[];
  /** The names of the planned faults that were injected. */
  private readonly started = new Set<string>();
  /** Nodes that are allowed to halt, because a fault with `mayHalt` hit them and they have not been healed since. */
  private readonly mayHalt = new Set<number>();
  private readonly links = new Map<string, Set<number>>();
  /** Servers that have permanently lost durable data. */
  private readonly diskLost = new Set<number>();
  /** Multi-stage faults that have run their last stage but have not ended yet. */
  private readonly spent = new Set<PlannedFault>();
  private readonly clockRates: Map<string, number>[];
  private readonly turnTimes: Map<string, number>[];
  private readonly programs: string[];
  private readonly seedHash: number;
  /** The value of `saltAt` for the stage that is being applied. */
  private salt = 0;
  /** The times at which the fault that is being started is due to end. */
  private endsUs: readonly number[] = [];

  constructor(
    private readonly plan: FaultPlan,
    private readonly setup: Setup,
    seed: number,
    private readonly healUs: number,
    private readonly saltAt?: (atUs: number) => number,
  ) {
    this.seedHash = hashText(`seed ${seed}`);
    this.clockRates = setup.nodes.map(() => new Map());
    this.turnTimes = setup.nodes.map(() => new Map());
    this.programs = setup.nodes.map(({ program }) => program);
    this.schedule = new FaultSchedule(plan, setup);
    this.holds = new NodeHolds(setup.nodes.length);
    this.isUp = setup.nodes.map(() => false);
  }

  startAll(): void {
    const { watches } = this.schedule;
    if (watches.length > 0) this.commands.push({ kind: 'watch-messages', watches });
    this.setup.nodes.forEach((_, node) => this.start(node));
  }

  /** Starts and ends the faults that are due, in plan order. */
  advance(nowUs: number): void {
    for (let due = this.schedule.takeDue(nowUs); due !== undefined; due = this.schedule.takeDue(nowUs)) {
      if (due.what === 'begin') this.begin(due, nowUs);
      else if (due.what === 'end') this.end(due, nowUs);
      else this.proceed(due, nowUs);
    }
  }

  /**
   * Heals the `core` nodes. It ends all faults on these nodes and on their links to each other. It also restarts the
   * ones that are down. Other nodes are unchanged.
   */
  heal(core: readonly number[], nowUs: number): void {
    this.schedule.close();
    const healed = new Set(core);
    for (const { planned, entry, target } of this.active) {
      const nodes = target.nodes.filter((node) => healed.has(node));
      if (nodes.length > 0) entry.end(this, { nodes, links: [] }, planned.params, planned.name);
      if (nodes.length > 0 || entry.concerns === 'links') this.record(planned.name, entry.name, 'undo', nowUs);
    }
    this.active.length = 0;
    this.restore(core);
  }

  /** Ends the faults that are not aimed at an activity. Aimed faults run their course, and more of them can start. */
  endUnaimed(nowUs: number): void {
    this.schedule.close(isAimed);
    for (const due of this.active.filter(({ planned }) => !isAimed(planned))) this.end(due, nowUs);
  }

  /** Heals the links between these nodes, and restarts the nodes that are down. */
  restore(core: readonly number[]): void {
    this.commands.push({ kind: 'heal-links-within', nodes: core });
    for (const node of core) {
      // A healed node must not halt any more. The exception is a node whose disk lost data, because it may rightly
      // refuse to start.
      if (!this.diskLost.has(node)) this.mayHalt.delete(node);
      if (!this.isUp[node]) this.start(node);
    }
  }

  /** Returns and clears the pending commands, in order. */
  takeCommands(): readonly Command[] {
    const { commands } = this;
    this.commands = [];
    return commands;
  }

  /**
   * Whether the planned fault `name` took effect on this node. False if the fault never started, because its trigger
   * did not occur or because it would have exceeded `maxDown`. Also false for a pause that ended because the node
   * crashed.
   */
  isHit(node: number, name: string): boolean {
    return this.started.has(name) && !this.holds.hasEnded(node, name);
  }

  /** Records that a node halted. Returns whether an injected fault justifies the halt. */
  nodeHalted(node: number): boolean {
    this.nodeStopped(node);
    return this.mayHalt.has(node);
  }

  upNodes(): readonly number[] {
    return this.isUp.flatMap((isUp, node) => (isUp ? [node] : []));
  }

  crash(node: number, by: string, loss: CrashKind): void {
    this.holds.add(node, by, 'down');
    if (!this.isUp[node]) return;
    this.nodeStopped(node);
    this.commands.push({ kind: 'crash', node, loss });
  }

  release(node: number, by: string): void {
    if (!this.holds.remove(node, by, 'down') || this.holds.count(node, 'down') > 0 || this.isUp[node]) return;
    this.start(node);
  }

  pause(node: number, by: string): void {
    if (!this.isUp[node]) return this.holds.addEnded(node, by);
    this.holds.add(node, by, 'paused');
    if (this.holds.count(node, 'paused') === 1) this.commands.push({ kind: 'pause', node });
  }

  unpause(node: number, by: string): void {
    if (!this.holds.remove(node, by, 'paused') || this.holds.count(node, 'paused') > 0) return;
    this.commands.push({ kind: 'resume', node });
  }

  addLinkRule(rule: LinkRule): void {
    const senders = this.links.get(rule.name) ?? new Set();
    for (const from of rule.from) senders.add(from);
    this.links.set(rule.name, senders);
    this.commands.push({ kind: 'add-link-rule', rule: { ...rule, endsUs: this.endsUs } });
  }

  removeLinkRules(name: string): void {
    this.commands.push({ kind: 'remove-link-rule', name, from: [...(this.links.get(name) ?? [])] });
    this.links.delete(name);
  }

  loseInFlight(name: string, { from, to }: DirectedLinks, isReset = false): void {
    this.commands.push({ kind: 'lose-in-flight', name, from, to, isReset });
  }

  shiftWallClock(node: number, byUs: number): void {
    this.commands.push({ kind: 'shift-wall-clock', node, byUs });
  }

  addClockRate(node: number, by: string, ppm: number): void {
    this.clockRates[node]!.set(by, ppm);
    this.setClockRate(node);
  }

  removeClockRate(node: number, by: string): void {
    if (this.clockRates[node]!.delete(by)) this.setClockRate(node);
  }

  addTurnTime(node: number, by: string, turnUs: number): void {
    this.turnTimes[node]!.set(by, turnUs);
    this.setTurnTime(node);
  }

  removeTurnTime(node: number, by: string): void {
    if (this.turnTimes[node]!.delete(by)) this.setTurnTime(node);
  }

  wipeDisk(node: number, isRenewed: boolean): void {
    this.commands.push({ kind: 'wipe-disk', node, isRenewed });
  }

  setProgram(node: number, program = this.setup.nodes[node]!.program): void {
    this.programs[node] = program;
    this.commands.push({ kind: 'set-program', node, program });
  }

  programOf(node: number): string {
    return this.programs[node]!;
  }

  addFaultPoint(node: number, name: string, rule: FaultPointRule): void {
    this.commands.push({ kind: 'add-fault-point', node, name, rule });
  }

  removeFaultPoint(node: number, name: string): void {
    this.commands.push({ kind: 'remove-fault-point', node, name });
  }

  mayTakeDown(node: number): boolean {
    return !this.wouldExceedBudget([node]);
  }

  isServer(node: number): boolean {
    return this.setup.nodes[node]!.role === 'server';
  }

  drawFor(name: string, occurrence: number, span: number): number {
    return scaleFate(drawFate(foldWord(this.seedHash, hashText(name)), occurrence, this.salt, 0), span);
  }

  addDiskFault(node: number, name: string, faults: DiskFaultStart): void {
    this.commands.push({ kind: 'add-disk-fault', node, name, faults });
  }

  removeDiskFault(node: number, name: string): void {
    this.commands.push({ kind: 'remove-disk-fault', node, name });
  }

  injectIntoDatabase(node: number, fault: DatabaseFault): void {
    this.commands.push({ kind: 'database-fault', node, fault });
  }

  controlConnection(node: number, fault: ConnectionFault): void {
    this.commands.push({ kind: 'connection-fault', node, fault });
  }

  /** Ends a fault before its `forMs` is over. It does nothing if the fault has ended. */
  endEarly(fault: DueFault, nowUs: number): void {
    if (!this.active.includes(fault)) return;
    this.schedule.close((planned) => planned !== fault.planned);
    this.end(fault, nowUs);
  }

  private begin(due: DueFault, nowUs: number): void {
    const { planned, entry, target } = due;
    if (entry.costPerNode > 0 && this.wouldExceedBudget(target.nodes)) return;
    if (entry.costClass === 'diskLost' && !this.mayLoseDisks(target.nodes)) return;
    this.counts[entry.name] = (this.counts[entry.name] ?? 0) + 1;
    this.started.add(planned.name);
    this.onBegin?.(due);
    this.record(planned.name, entry.name, 'do', nowUs, due.observer);
    if (entry.mayHalt) for (const node of target.nodes) this.mayHalt.add(node);
    this.endsUs = this.endsOf(planned, nowUs);
    entry.begin(this, target, planned.params, planned.name);
    if (!entry.lasts) return;
    this.active.push(due);
    this.schedule.planEnd(due, nowUs);
    if (entry.proceed !== undefined) this.proceed({ ...due, cursor: 0 }, nowUs);
  }

  private endsOf({ forMs, outlastsHealing }: PlannedFault, nowUs: number): readonly number[] {
    if (outlastsHealing === true) return [];
    if (forMs === undefined) return [this.healUs];
    return [this.healUs, nowUs + Math.round(forMs * 1000)].sort((a, b) => a - b);
  }

  private proceed(due: DueFault, nowUs: number): void {
    const { planned, entry, target, cursor } = due;
    if (!this.active.some((other) => other.planned === planned)) return;
    this.salt = this.saltAt?.(nowUs) ?? 0;
    const next = entry.proceed?.(this, target, planned.params, planned.name, cursor);
    if (next === undefined) this.spent.add(planned);
    else this.schedule.planStage(due, next.cursor, nowUs + next.afterUs);
  }

  private end(due: DueFault, nowUs: number): void {
    const { planned, entry, target } = due;
    this.record(planned.name, entry.name, 'undo', nowUs);
    this.active.splice(
      this.active.findIndex((other) => other.planned === planned),
      1,
    );
    entry.end(this, target, planned.params, planned.name);
  }

  private wouldExceedBudget(nodes: readonly number[]): boolean {
    const { maxDown } = this.plan;
    if (maxDown === undefined) return false;
    const affected = new Set(nodes.filter((node) => this.isServer(node)));
    if (affected.size === 0) return false;
    this.setup.nodes.forEach((_, node) => {
      if (this.isServer(node) && (!this.isUp[node] || this.holds.count(node, 'paused') > 0)) affected.add(node);
    });
    for (const node of [...this.diskLost, ...this.claimed()]) if (this.isServer(node)) affected.add(node);
    return affected.size > maxDown;
  }

  private nodeStopped(node: number): void {
    this.isUp[node] = false;
    this.holds.nodeStopped(node);
  }

  /**
   * The nodes that count towards `maxDown` because an active fault targets them. Such a node may be up at the moment,
   * for example between two crashes of a `crash-loop`.
   */
  private claimed(): readonly number[] {
    return this.active
      .filter(
        ({ entry, planned }) => entry.costPerNode > 0 && entry.costClass !== 'diskLost' && !this.spent.has(planned),
      )
      .flatMap(({ target }) => target.nodes);
  }

  /** Marks these nodes as having lost durable data. Returns false instead if that would exceed `maxDiskLost`. */
  private mayLoseDisks(nodes: readonly number[]): boolean {
    const { maxDown = Infinity, maxDiskLost = maxDown } = this.plan;
    const lost = new Set([...this.diskLost, ...nodes].filter((node) => this.isServer(node)));
    if (lost.size > maxDiskLost) return false;
    for (const node of nodes) this.diskLost.add(node);
    return true;
  }

  private setClockRate(node: number): void {
    let ppm = 0;
    for (const rate of this.clockRates[node]!.values()) if (Math.abs(rate) > Math.abs(ppm)) ppm = rate;
    this.commands.push({ kind: 'set-clock-rate', node, ppm });
  }

  private setTurnTime(node: number): void {
    this.commands.push({ kind: 'set-turn-time', node, turnUs: sumOf(this.turnTimes[node]!) });
  }

  private start(node: number): void {
    this.holds.nodeStarted(node);
    this.isUp[node] = true;
    this.commands.push({ kind: 'start', node });
  }

  private record(name: string, fault: string, what: 'do' | 'undo', atUs: number, observer?: number): void {
    const trigger = observer === undefined ? {} : { triggeredBy: this.setup.nodes[observer]!.id };
    this.trace.push({ kind: 'fault', atUs, name, fault, what, ...trigger });
  }
}

function sumOf(parts: ReadonlyMap<string, number>): number {
  let sum = 0;
  for (const part of parts.values()) sum += part;
  return sum;
}
