import type { NodeId } from '../../runtime/actor/address.js';
import { assert, required } from '../../runtime/assert.js';
import type { Setup } from '../setup.js';
import type { PlacedActivity } from './aiming/activity.js';
import { mayCrash } from './draws.js';
import type { FaultEntry } from './fault-entry.js';
import type { MessageWatch, Sighting } from './message-watches.js';
import type { FaultPlan, FaultTarget, OnMessage, PlannedFault } from './plan.js';
import { faultEntry } from './registry.js';
import type { DirectedLinks, ResolvedTarget } from './world-control.js';

/** A scheduled start, stage or end of a fault. */
export interface DueFault {
  readonly what: 'begin' | 'stage' | 'end';
  readonly dueUs: number;
  /** The fault's index in the plan, which orders events that are due at the same time. */
  readonly place: number;
  readonly planned: PlannedFault;
  readonly entry: FaultEntry;
  readonly target: ResolvedTarget;
  /** The index of the node that triggered the fault, if any. */
  readonly observer: number | undefined;
  /** The activity that triggered the fault, if any. */
  readonly activity?: PlacedActivity | undefined;
  /** The next stage of a multi-stage fault. */
  readonly cursor: number;
}

interface Reaction {
  readonly place: number;
  readonly planned: PlannedFault;
  left: number;
}

/** Schedules the start and end of each fault in a plan. Triggered faults wait for their observation or message. */
export class FaultSchedule {
  /** Sorted by due time. */
  private due: DueFault[] = [];
  private reactions: Reaction[] = [];
  /** The message patterns that will trigger a fault when a matching message occurs. */
  readonly watches: readonly MessageWatch[];
  private readonly indexes = new Map<string, number>();

  constructor(
    plan: FaultPlan,
    private readonly setup: Setup,
  ) {
    setup.nodes.forEach(({ id }, index) => this.indexes.set(id, index));
    plan.faults.forEach((planned, place) => {
      const { at } = planned;
      if ('ms' in at) this.addStart(planned, place, Math.round(at.ms * 1000), undefined);
      else this.reactions.push({ place, planned, left: 'on' in at ? at.occurrence : 1 });
    });
    this.watches = plan.faults.flatMap(({ at }, place) => ('onMessage' in at ? [this.watchOf(at, place)] : []));
  }

  get nextDueUs(): number {
    return this.due.length === 0 ? Infinity : this.due[0]!.dueUs;
  }

  /** Removes and returns the next event due by `nowUs`, if any. */
  takeDue(nowUs: number): DueFault | undefined {
    return this.nextDueUs <= nowUs ? this.due.shift() : undefined;
  }

  /**
   * Triggers the faults that are waiting for this observation or activity. The faults start at `atUs`, which is the next
   * multiple of the minimum link latency.
   */
  react(type: string, node: NodeId, atUs: number, activity?: PlacedActivity): void {
    if (this.reactions.length === 0) return;
    let fired = false;
    for (const reaction of this.reactions) {
      const { at } = reaction.planned;
      if (!('on' in at) || (at.subject !== undefined && at.subject !== activity?.subject)) continue;
      if (at.on !== type || (at.node !== undefined && at.node !== node)) continue;
      if (at.node === undefined && this.mustSpare(reaction.planned, node)) continue;
      if (--reaction.left > 0) continue;
      fired = true;
      this.addStart(reaction.planned, reaction.place, atUs, this.indexes.get(node), activity);
    }
    if (fired) this.reactions = this.reactions.filter(({ left }) => left > 0);
  }

  /** Triggers the fault that is waiting for this message. The first match in trace order wins. */
  reactToMessage({ place, nodeIndex }: Sighting, atUs: number): void {
    const reaction = this.reactions.find((other) => other.place === place);
    if (reaction === undefined) return;
    const { planned } = reaction;
    const { at } = planned;
    assert('onMessage' in at, 'only a fault with onMessage can be triggered by a message');
    const isNamed = (at.when === 'delivered' ? at.to : at.from) !== undefined;
    if (!isNamed && this.mustSpare(planned, this.setup.nodes[nodeIndex]!.id)) return;
    this.reactions = this.reactions.filter((other) => other !== reaction);
    this.addStart(planned, place, atUs, nodeIndex);
  }

  planEnd(started: DueFault, nowUs: number): void {
    const { forMs } = started.planned;
    if (forMs !== undefined) this.insert({ ...started, what: 'end', dueUs: nowUs + Math.round(forMs * 1000) });
  }

  planStage(started: DueFault, cursor: number, dueUs: number): void {
    this.insert({ ...started, what: 'stage', cursor, dueUs });
  }

  /** Adds a fault that was generated during the run. `place` is its index in the extended plan. */
  addTriggered(planned: PlannedFault, place: number, atUs: number, observer?: number, activity?: PlacedActivity): void {
    this.addStart(planned, place, atUs, observer, activity);
  }

  /** Cancels the scheduled and triggered events of all faults, except those that `isKept` selects. */
  close(isKept: (planned: PlannedFault) => boolean = () => false): void {
    this.due = this.due.filter(({ planned }) => isKept(planned));
    this.reactions = this.reactions.filter(({ planned }) => isKept(planned));
  }

  /**
   * Some triggered faults hit the node where the triggering event happened. Returns true if that node's role is exempt,
   * so the event must be ignored. For example, "crash the node that emits X" must not crash a `client` or `sink`.
   * Callers skip this check if the plan names the node explicitly.
   */
  private mustSpare({ target, fault }: PlannedFault, observer: NodeId): boolean {
    const { concerns, costClass } = faultEntry(fault);
    if (target.kind !== 'observer' || concerns === 'links') return false;
    const plan = this.setup.nodes[this.indexes.get(observer)!]!;
    // Nodes with the `store` role are not replicated, so their lost data could not be recovered.
    return costClass === 'diskLost' ? plan.role !== 'server' : !mayCrash(plan);
  }

  private watchOf({ onMessage, occurrence, from, to, when = 'sent' }: OnMessage, place: number): MessageWatch {
    const indexOf = (node: NodeId | undefined): number => (node === undefined ? -1 : this.indexesOf([node])[0]!);
    return { place, type: onMessage, occurrence, from: indexOf(from), to: indexOf(to), when };
  }

  private addStart(
    planned: PlannedFault,
    place: number,
    dueUs: number,
    observer: number | undefined,
    activity?: PlacedActivity,
  ): void {
    const entry = faultEntry(planned.fault);
    const target = this.resolve(planned.target, entry, observer);
    this.insert({ what: 'begin', dueUs, place, planned, entry, target, observer, activity, cursor: 0 });
  }

  private insert(fault: DueFault): void {
    const at = this.due.findIndex(
      ({ dueUs, place }) => dueUs > fault.dueUs || (dueUs === fault.dueUs && place > fault.place),
    );
    if (at < 0) this.due.push(fault);
    else this.due.splice(at, 0, fault);
  }

  /** Returns the nodes or links that a fault affects. `observer` is the node whose event started it. */
  resolve(target: FaultTarget, entry: FaultEntry, observer: number | undefined): ResolvedTarget {
    const all = this.setup.nodes.map((_, index) => index);
    const nodes = this.nodesOf(target, all, observer);
    if (entry.concerns === 'nodes') return { nodes, links: [] };
    const { from, to } = this.endsOf(target, nodes, all);
    if (entry.shape !== undefined) {
      const isServer = (node: number): boolean => this.setup.nodes[node]!.role === 'server';
      return { nodes: [], links: entry.shape({ kind: target.kind, from, to, isServer }) };
    }
    const isOneSided = target.kind === 'all' || (target.kind === 'links' && !entry.bothWays);
    return { nodes: [], links: isOneSided ? [{ from, to }] : bothWays(from, to) };
  }

  private endsOf(target: FaultTarget, nodes: readonly number[], all: readonly number[]): DirectedLinks {
    if (target.kind === 'links') return { from: this.indexesOf(target.from), to: this.indexesOf(target.to) };
    if (target.kind === 'all') return { from: all, to: all };
    const isWanted = (node: number): boolean =>
      target.kind !== 'observer' || target.others === undefined || this.setup.nodes[node]!.role === 'server';
    return { from: nodes, to: all.filter((index) => !nodes.includes(index) && isWanted(index)) };
  }

  private nodesOf(target: FaultTarget, all: readonly number[], observer: number | undefined): readonly number[] {
    if (target.kind === 'all') return all;
    if (target.kind === 'node') return this.indexesOf([target.node]);
    if (target.kind === 'links') return [];
    assert(observer !== undefined, 'a fault that targets the observer needs a trigger');
    return [observer];
  }

  private indexesOf(ids: readonly string[]): readonly number[] {
    return ids.map((id) => {
      return required(this.indexes.get(id), `node ${id} of a validated plan`);
    });
  }
}

function bothWays(a: readonly number[], b: readonly number[]): readonly DirectedLinks[] {
  return [
    { from: a, to: b },
    { from: b, to: a },
  ];
}
