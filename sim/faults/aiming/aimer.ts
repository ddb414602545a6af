import type { ObservedRecord } from '../../../runtime/actor/observation.js';
import type { Random } from '../../../runtime/ports.js';
import { randomStream } from '../../../runtime/random.js';
import type { NodePlan } from '../../setup.js';
import { freeName, mayCrash, pickOne } from '../draws.js';
import type { FaultEntry, FaultParams } from '../fault-entry.js';
import { slowStatement } from '../kinds/database.js';
import type { FaultPalette } from '../palette.js';
import type { FaultTarget, PlannedFault } from '../plan.js';
import type { ActivityType, PlacedActivity } from './activity.js';
import { familyOf, isInstant, movesAfter, type Move } from './moves.js';
import { ServiceAimer } from './service-aimer.js';
import { StatementAimer } from './statement-aimer.js';

/** Each seed picks the share of the activity types at which it aims. */
const TYPE_PERCENTS = Object.freeze([25, 50, 50, 80]);
/** A seed that picks one of these kinds uses no other, and aims at all types of activity. */
const ONLY_KINDS = Object.freeze(
  Object.entries({ reset: 3, crash: 4, 'clock-jump': 2, pause: 2, mixed: 3 }).flatMap(([kind, weight]) =>
    Array<string>(weight).fill(kind),
  ),
);
const ONLY_KIND_CHANCE = 0.3;
/** Only a lost response makes a client repeat work that was done, so seeds with only resets nearly always try it. */
const LOST_RESPONSE_CHANCE = 0.9;
/** A later fault can hide the damage of an earlier one, as a restart hides a leak. So some seeds stop early, until new work starts. */
const FAULT_LIMITS = Object.freeze([1, 1, 2, Infinity, Infinity]);
/** Each of those types picks the chance of a fault at the first occurrence of a subject. At the nth, it is 2 / (n + 1) of that. */
const CHANCES = Object.freeze([0.9, 0.6, 0.4, 0.1]);
/** Libraries set many timers that have little to do with the work. A write or a response usually commits to something. */
const TYPE_FACTORS: Readonly<Partial<Record<ActivityType, number>>> = Object.freeze({
  'timer:set': 0.5,
  'timer:fire': 0.3,
  'socket:connect': 0.5,
  'socket:request': 0.7,
  'socket:response': 1.4,
  'file:write': 1.4,
});
/** The longest faults outlast the usual timeouts and leases. */
const SCALES_MS = Object.freeze([20, 200, 1_000, 3_000, 12_000, 40_000]);
/** A crash does its damage immediately, and a quick restart meets the retries and leaves time for another crash. */
const CRASH_SCALES_MS = Object.freeze([20, 20, 100, 200, 1_000, 12_000]);
const DELAY_SCALES_MS = Object.freeze([20, 100, 300, 1_500]);
const OFFSETS_MS = Object.freeze([2_000, 90_000, 3_600_000, 172_800_000]);
const FAILURE_KINDS = Object.freeze(['crash', 'reset', 'partition', 'failover']);
/** Once no client is running, work that has been repeated this often and for all of `faultMs` is left alone. */
const ROUTINE_COUNT = 8;

interface Style {
  readonly chance: number;
  readonly moves: readonly Move[];
}

/**
 * Generates faults while the processes run, each at one of their activities. Every subject is counted separately, so a
 * single payment is as likely to be hit among a thousand health checks as it is alone.
 */
export class Aimer {
  /** A plan with these faults repeats the run without an `Aimer`. */
  readonly faults: PlannedFault[] = [];
  private readonly random: Random;
  private readonly statements: StatementAimer | undefined;
  private readonly service: ServiceAimer | undefined;
  private readonly typePercent: number;
  private readonly limit: number;
  /** Jumps in both directions would cancel each other out. */
  private readonly clockDirection: number;
  private readonly onlyKind: FaultEntry | undefined;
  /** By node index: the peer whose request the node has read and not yet answered. */
  private readonly callers = new Map<number, string | undefined>();
  private readonly styles = new Map<ActivityType, Style>();
  private readonly seen = new Map<string, { count: number; readonly firstUs: number }>();
  private readonly startsUs: number[] = [];
  /** A scenario with only delays expects no request to time out, so its faults last at most `faultMs` in total. */
  private leftMs: number;

  constructor(
    private readonly palette: FaultPalette,
    private readonly planned: readonly PlannedFault[],
    seed: number,
  ) {
    this.random = randomStream(`${seed}/aim`);
    this.typePercent = pickOne(this.random, TYPE_PERCENTS);
    this.statements = palette.entries.includes(slowStatement) ? new StatementAimer(palette.context, seed) : undefined;
    this.service = palette.areNamed ? undefined : new ServiceAimer(palette, planned, seed);
    const hasFailover = palette.entries.some(({ name }) => name === 'failover');
    const kind = hasFailover && this.random.between(0, 2) === 0 ? 'failover' : pickOne(this.random, ONLY_KINDS);
    const { nodes } = palette.context;
    const hasTarget = kind === 'reset' ? nodes.length > 1 : nodes.some(mayCrash);
    this.onlyKind = palette.entries.find(({ name }) => name === kind && hasTarget);
    this.limit = this.onlyKind?.concerns === 'nodes' ? Infinity : pickOne(this.random, FAULT_LIMITS);
    this.clockDirection = pickOne(this.random, [-1, 1]);
    this.leftMs = palette.entries.some(({ name }) => FAILURE_KINDS.includes(name)) ? Infinity : palette.context.faultMs;
  }

  observe(record: ObservedRecord): void {
    this.service?.observe(record);
  }

  /**
   * Counts an activity, and appends the faults that start now to `faults`.
   * @param phaseLeftMs The rest of the fault phase, or Infinity if it follows the work.
   */
  aimAt(activity: PlacedActivity, isClientRunning: boolean, phaseLeftMs: number): void {
    const { planned, faults, service } = this;
    const pattern = service?.aimAt(activity, isClientRunning, phaseLeftMs) ?? [];
    if (pattern.length > 0 && planned.length + faults.length + pattern.length <= this.palette.maxFaults)
      for (const part of pattern) faults.push({ ...part, name: freeName(part.name, [...planned, ...faults]) });
    const isLeftOut = service?.excludesOtherFaults(activity.atUs) === true;
    const fault = this.aimMove(activity, isClientRunning, isLeftOut ? 0 : phaseLeftMs);
    const hasRoom = fault === undefined && planned.length + faults.length < this.palette.maxFaults;
    const delay = this.statements?.aimAt(activity, hasRoom ? Math.min(this.leftMs, phaseLeftMs) : 0);
    if (delay === undefined) return;
    this.leftMs -= delay.forMs;
    faults.push({ name: freeName(slowStatement.name, [...planned, ...faults]), fault: slowStatement.name, ...delay });
  }

  private aimMove(activity: PlacedActivity, isClientRunning: boolean, phaseLeftMs: number): PlannedFault | undefined {
    const { type, subject, nodeIndex, atUs } = activity;
    const { maxFaults, context } = this.palette;
    if (type === 'socket:response') this.callers.delete(nodeIndex);
    else if (type === 'socket:read' && activity.isLast !== true) this.callers.set(nodeIndex, activity.peer);
    const { chance, moves } = this.styleOf(type);
    if (chance === 0 || this.leftMs < 1 || this.planned.length + this.faults.length >= maxFaults) return undefined;
    const key = `${nodeIndex} ${type} ${subject}`;
    const seen = this.seen.get(key) ?? { count: 0, firstUs: atUs };
    if (++seen.count === 1) this.seen.set(key, seen);
    const recentUs = atUs - context.faultMs * 1000;
    const isRoutine = seen.count > ROUTINE_COUNT && seen.firstUs < recentUs;
    if (phaseLeftMs < 1) return undefined;
    if (isRoutine && (!isClientRunning || activity.resource === undefined)) return undefined;
    if (this.startsUs.length >= this.limit && seen.firstUs < this.startsUs.at(-1)! + context.faultMs * 1000)
      return undefined;
    // A burst of work must not use up the budget before later work has started.
    const crowding = 1 + this.startsUs.filter((startUs) => startUs > recentUs).length / 2;
    if (this.fraction() * (seen.count + 1) * crowding >= 2 * chance) return undefined;
    const self = context.nodes[nodeIndex]!;
    const otherEnd = ({ side }: Move): NodePlan | undefined =>
      context.nodes.find(({ id }) => id === (side === 'caller' ? this.callers.get(nodeIndex) : activity.peer));
    const move = this.pick(moves.filter((one) => this.isPossible(one, self, otherEnd(one))));
    const at = { on: type, subject, occurrence: seen.count, node: self.id };
    const fault = move && this.draw(move, at, this.targetOf(move, self, otherEnd(move)), phaseLeftMs);
    if (fault === undefined) return undefined;
    this.faults.push(fault);
    this.startsUs.push(atUs);
    return fault;
  }

  private styleOf(type: ActivityType): Style {
    let style = this.styles.get(type);
    if (style === undefined) {
      const { random, onlyKind } = this;
      const factor = TYPE_FACTORS[type] ?? 1;
      const mixed = random.between(0, 99) < this.typePercent * factor ? pickOne(random, CHANCES) : 0;
      const chance = onlyKind === undefined ? mixed : ONLY_KIND_CHANCE * factor * pickOne(random, [0.3, 1, 1.6]);
      const losesResponses = onlyKind?.name === 'reset' && type === 'socket:response';
      style = {
        chance: losesResponses ? LOST_RESPONSE_CHANCE : chance,
        moves: chance === 0 ? [] : movesAfter(type, onlyKind ? [onlyKind] : this.palette.entries),
      };
      this.styles.set(type, style);
    }
    return style;
  }

  private isPossible({ entry, side }: Move, self: NodePlan, peer: NodePlan | undefined): boolean {
    if (entry.concerns === 'links') {
      const hasSink = self.role === 'sink' || peer?.role === 'sink';
      return peer !== undefined && peer !== self && !(hasSink && familyOf(entry) === 'partitions');
    }
    const node = side === 'self' ? self : peer;
    if (node === undefined || !mayCrash(node)) return false;
    if (familyOf(entry) === 'database' && this.palette.context.databases?.includes(node.id) !== true) return false;
    return entry.costPerNode === 0 || node.role !== 'server' || this.palette.maxDown > 0;
  }

  private targetOf({ entry, side }: Move, self: NodePlan, peer = self): FaultTarget {
    if (entry.concerns === 'nodes') return { kind: 'node', node: (side === 'self' ? self : peer).id };
    // A delay does not affect the message that has just left, so it usually goes to the link of the reply.
    const isReply = !entry.bothWays && entry.name !== 'half-open' && this.random.between(0, 3) > 0;
    return { kind: 'links', from: [(isReply ? peer : self).id], to: [(isReply ? self : peer).id] };
  }

  private draw(
    { entry }: Move,
    at: PlannedFault['at'],
    target: FaultTarget,
    phaseLeftMs: number,
  ): PlannedFault | undefined {
    const { random } = this;
    const drawn = entry.draw(random, this.palette.context);
    if (drawn === undefined) return undefined;
    const isCrash = entry.name === 'crash' || entry.name === 'failover';
    const scalesMs = isCrash ? CRASH_SCALES_MS : this.leftMs === Infinity ? SCALES_MS : DELAY_SCALES_MS;
    // A fault that fills the rest of the phase keeps all later work from being tested.
    const scaleMs = pickOne(
      random,
      scalesMs.filter((ms, index) => index === 0 || ms <= 2 * phaseLeftMs),
    );
    const forMs = isInstant(entry.name) ? 1 : Math.min(this.leftMs, random.between(scaleMs / 4, scaleMs));
    this.leftMs -= forMs;
    const params = this.strengthened(entry, drawn.params);
    return {
      name: freeName(entry.name, [...this.planned, ...this.faults]),
      fault: entry.name,
      at,
      target,
      forMs,
      params,
    };
  }

  /** A request is a few packets and a few milliseconds, so it would not notice a small share of losses or a small offset. */
  private strengthened({ concerns }: FaultEntry, params: FaultParams): FaultParams {
    if (concerns === 'links' && 'ppm' in params) return { ...params, ppm: 500_000 };
    const { offsetMs } = params;
    return typeof offsetMs === 'number' ? { offsetMs: this.clockDirection * pickOne(this.random, OFFSETS_MS) } : params;
  }

  private pick(moves: readonly Move[]): Move | undefined {
    let left = this.fraction() * moves.reduce((sum, { weight }) => sum + weight, 0);
    return moves.find(({ weight }) => (left -= weight) < 0);
  }

  private fraction(): number {
    return this.random.uint32() / 0x1_0000_0000;
  }
}
