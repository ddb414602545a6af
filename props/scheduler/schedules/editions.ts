import type { ScheduleChanged, TaskDefinition, TickRecorded } from '../../../scheduler/index.js';
import { NEVER_MS } from '../../../scheduler/store/index.js';
import type { Monitor } from '../../../sim/properties/property.js';
import type { Setup } from '../../../sim/setup.js';
import { firstViolation, watching } from '../../watching.js';
import { optionsOf } from '../drawn-options.js';
import { tasksOf } from '../workloads/workload.js';
import { append, getOrInsert } from '../../../runtime/collections/lists.js';

/** Every tick must have been observed, unless it is due in this final period of the simulation. */
const OBSERVED_WITHIN_MS = 10_000;
/** Setting the clock back by up to this much must not make a tick fire twice. */
const PUT_BACK_MS = 4_000;

/**
 * Checks that redefining a schedule neither loses nor repeats a tick. Each redefinition starts a new `generation` of
 * the schedule, which this file calls an edition. As long as the cron times stay the same, exactly one edition must
 * record each tick, even a tick that is due in the same millisecond as the redefinition. There are three exceptions: a
 * backfill repeats ticks on purpose, a paused or removed schedule has none, and a tick that fired early on a wrong
 * clock may fire again after the clock is corrected.
 */
export function ticksFallToOneEdition(setup: Setup): Monitor {
  const tasks = tasksOf(setup);
  /** The ticks seen so far, by task id and then by scheduled time. Used to find both repeated ticks and gaps. */
  const ticks = new Map<string, Map<number, ObservedTick>>();
  const taken = new Set<string>();
  const clocks = new Clocks();
  const editions = new Editions(clocks);
  const spans: { readonly taskId: string; readonly afterMs: number; readonly endMs: number }[] = [];
  /**
   * Ticks that may come from a backfill. A backfill is allowed to repeat ticks. These ticks are checked at the end, and
   * only if they turn out to be regular ticks.
   */
  const doubtful: ObservedTick[] = [];
  const { retentionMs } = optionsOf(setup);
  /**
   * Ticks that were already older than `retentionMs` when first observed. A gap just before such a tick is not an
   * error, because the missing ticks may have been deleted before any node reported them.
   */
  const outdated = new Set<string>();
  const take = (tick: ObservedTick): string | undefined => {
    const { taskId, nominalMs, generation, epochMs } = tick;
    const key = `${taskId}/${nominalMs}/${generation}`;
    if (taken.has(key)) return undefined;
    taken.add(key);
    const ofTask = getOrInsert(ticks, taskId, () => new Map());
    const other = ofTask.get(nominalMs);
    ofTask.set(nominalMs, tick);
    if (other === undefined || editions.isPutBack(taskId, Math.max(other.generation, generation))) return undefined;
    // A tick may also repeat if it first fired on a clock that was more than `PUT_BACK_MS` ahead. This covers a clock
    // that was corrected while the schedule was paused, which `isPutBack` above cannot detect.
    const wasEarly = epochMs !== undefined && nominalMs - (other.observedMs + epochMs) > PUT_BACK_MS;
    if (clocks.wasPutBack && wasEarly && other.wasDue && other.generation < generation) return undefined;
    return `tick ${nominalMs} of ${taskId} belongs to both editions ${other.generation} and ${generation}`;
  };
  return {
    ...watching(['tick-recorded', 'schedule-changed', 'backfill-asked', 'cluster-time'], (fact, { node, atUs }) => {
      if (fact.type === 'cluster-time') return clocks.observe(node, fact.clusterMs, atUs);
      if (fact.type === 'schedule-changed') return editions.observe(fact);
      if (fact.type === 'backfill-asked') return void spans.push(fact);
      const tick = clocks.stamp(fact, node, atUs);
      editions.observeTick(tick);
      const isOutdated = fact.nominalMs < (tick.epochMs ?? -Infinity) + tick.observedMs - retentionMs;
      const isNew = ticks.get(fact.taskId)?.has(fact.nominalMs) !== true;
      if (isOutdated && isNew) outdated.add(`${fact.taskId} ${fact.nominalMs}`);
      const isInSpan = spans.some(
        ({ taskId, afterMs, endMs }) => taskId === fact.taskId && fact.nominalMs > afterMs && fact.nominalMs <= endMs,
      );
      return isInSpan && !editions.has(fact) ? void doubtful.push(tick) : take(tick);
    }),
    end() {
      const twice = firstViolation(doubtful, (tick) => (editions.has(tick) ? take(tick) : undefined));
      if (twice !== undefined) return twice;
      for (const [taskId, ofTask] of ticks) {
        const periodMs = periodOf(tasks.get(taskId));
        const nominals = [...ofTask.keys()].sort((a, b) => a - b);
        const last = Math.min(nominals.at(-1) ?? 0, editions.plannedThroughMs(taskId)) - OBSERVED_WITHIN_MS;
        const isGap = (ms: number, beforeMs: number): boolean =>
          ms < last &&
          ms - beforeMs > periodMs &&
          !outdated.has(`${taskId} ${ms}`) &&
          !editions.isPassedOver(taskId, beforeMs + periodMs, ms - periodMs);
        const gap = nominals.findIndex((ms, n) => isGap(ms, nominals[n - 1] ?? ms));
        if (gap > 0) return `no edition of ${taskId} has the tick between ${nominals[gap - 1]} and ${nominals[gap]}`;
      }
      return undefined;
    },
  };
}

interface ObservedTick extends TickRecorded {
  /** The simulated time at which a node reported the tick. */
  readonly observedMs: number;
  /** The reporting node's cluster time minus simulated time. */
  readonly epochMs: number | undefined;
  /** True if the tick was due according to at least one node's clock. */
  readonly wasDue: boolean;
}

/**
 * Tracks the offset (`epochMs`) between each node's scheduler clock and the simulator's clock, in order to detect clock
 * jumps.
 */
class Clocks {
  private readonly epochsMs = new Map<string, number>();
  private readonly highestMs = new Map<string, number>();
  /** True if any node's time went back by more than `PUT_BACK_MS`. */
  wasPutBack = false;
  /** The minimum and maximum, over all nodes, of cluster time minus simulated time. */
  private leastMs = Infinity;
  private mostMs = -Infinity;

  observe(node: string, clusterMs: number, atUs: number): undefined {
    const epochMs = clusterMs - atUs / 1000;
    const highestMs = Math.max(epochMs, this.highestMs.get(node) ?? epochMs);
    this.epochsMs.set(node, epochMs);
    this.highestMs.set(node, highestMs);
    this.wasPutBack ||= highestMs - epochMs > PUT_BACK_MS;
    this.leastMs = Math.min(this.leastMs, epochMs);
    this.mostMs = Math.max(this.mostMs, epochMs);
  }

  get hasTimeMoved(): boolean {
    return this.mostMs - this.leastMs > PUT_BACK_MS;
  }

  stamp(tick: TickRecorded, node: string, atUs: number): ObservedTick {
    const observedMs = atUs / 1000;
    return {
      observedMs,
      epochMs: this.epochsMs.get(node),
      wasDue: tick.nominalMs <= this.mostMs + observedMs,
      ...tick,
    };
  }
}

interface Edition {
  readonly startMs: number;
  keptFromMs: number;
  throughMs: number;
  lastTickMs: number;
}

/**
 * Tracks each edition (generation) of a schedule. It records when the edition starts and how far the planner has
 * processed it.
 */
class Editions {
  private readonly known = new Map<string, Map<number, Edition>>();
  private readonly passedOver = new Map<string, { readonly fromMs: number; readonly toMs: number }[]>();

  constructor(private readonly clocks: Clocks) {}

  observe({ taskId, generation, startMs, throughMs }: ScheduleChanged): undefined {
    const ofTask = getOrInsert(this.known, taskId, () => new Map());
    const edition = getOrInsert(ofTask, generation, () => ({ startMs, keptFromMs: startMs, throughMs, lastTickMs: 0 }));
    if (startMs > edition.keptFromMs) {
      append(this.passedOver, taskId, { fromMs: edition.throughMs, toMs: startMs });
      edition.keptFromMs = startMs;
    }
    edition.throughMs = Math.max(edition.throughMs, throughMs);
  }

  /**
   * Updates `lastTickMs` of the tick's generation, provided that the tick was due on some node's clock. `throughMs`
   * alone is not enough. Redefining a schedule stores its pending ticks, but does not advance `throughMs`.
   */
  observeTick({ taskId, generation, nominalMs, wasDue }: ObservedTick): void {
    if (!wasDue) return;
    const edition = this.known.get(taskId)?.get(generation);
    if (edition !== undefined) edition.lastTickMs = Math.max(edition.lastTickMs, nominalMs);
  }

  has({ taskId, generation }: TickRecorded): boolean {
    return this.known.get(taskId)?.has(generation) ?? false;
  }

  /**
   * True if the schedule's history shows that the clock was set back: some generation, up to number `latest`, starts
   * more than `PUT_BACK_MS` before an earlier generation ended.
   */
  isPutBack(taskId: string, latest: number): boolean {
    const { hasTimeMoved } = this.clocks;
    let endMs = 0;
    for (const [generation, { startMs, throughMs, lastTickMs }] of this.known.get(taskId) ?? []) {
      if (startMs >= NEVER_MS) continue;
      if (generation <= latest && endMs - startMs > PUT_BACK_MS) return true;
      endMs = Math.max(endMs, throughMs, hasTimeMoved ? lastTickMs : 0);
    }
    return false;
  }

  /**
   * Returns how far the planner has processed the schedule's latest generation, as a time. Any later ticks were
   * recorded while a clock was ahead.
   */
  plannedThroughMs(taskId: string): number {
    const ofTask = this.known.get(taskId) ?? new Map<number, Edition>();
    return ofTask.get(Math.max(...ofTask.keys()))?.throughMs ?? Infinity;
  }

  /**
   * True if the first and the last tick of a gap are allowed to be missing. Either the planner skipped them because they
   * were older than the retention period, or the schedule was paused or removed.
   */
  isPassedOver(taskId: string, firstMs: number, lastMs: number): boolean {
    const ranges = [...(this.passedOver.get(taskId) ?? []), ...this.inactiveRanges(taskId)];
    return [firstMs, lastMs].every((ms) => ranges.some(({ fromMs, toMs }) => fromMs <= ms && ms <= toMs));
  }

  private inactiveRanges(taskId: string): readonly { readonly fromMs: number; readonly toMs: number }[] {
    const inOrder = [...(this.known.get(taskId) ?? [])].sort(([left], [right]) => left - right).map(([, one]) => one);
    const isLive = ({ startMs }: Edition): boolean => startMs < NEVER_MS;
    return inOrder.flatMap((edition, n) => {
      if (isLive(edition)) return [];
      const [before, after] = [inOrder.slice(0, n).findLast(isLive), inOrder.slice(n).find(isLive)];
      return [{ fromMs: before?.throughMs ?? 0, toMs: after?.startMs ?? Infinity }];
    });
  }
}

/** Returns the period of a schedule that ticks at a fixed number of seconds, or Infinity for any other schedule. */
function periodOf(task: TaskDefinition | undefined): number {
  const expression = task?.schedule.kind === 'cron' ? task.schedule.expression : '';
  const seconds = Number(/^(?:\*|\d+)(?:\/(\d+))?( \*){5}$/.exec(expression.replace(/^\* /, '*/1 '))?.[1]);
  return 60 % seconds === 0 ? seconds * 1000 : Infinity;
}
