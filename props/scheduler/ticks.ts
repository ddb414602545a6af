import { optionsOf } from './drawn-options.js';
import { NEVER_MS } from '../../scheduler/store/schedule.js';
import type { Monitor } from '../../sim/properties/property.js';
import type { Setup, WorkItem } from '../../sim/setup.js';
import {
  submittedExecutionId,
  type ExecutionChanged,
  type ScheduleChanged,
  type TaskDefinition,
  type TickRecorded,
} from '../../scheduler/index.js';
import { watching } from '../watching.js';
import { endOf, tasksOf } from './users/workload.js';
import { isStep } from './workflows.js';

function keyOf({ taskId, nominalMs, generation }: Pick<TickRecorded, 'taskId' | 'nominalMs' | 'generation'>): string {
  return `${taskId}/${nominalMs}/${generation}`;
}

/** A tick has one identity and exactly one outcome, written once and seen alike by all. */
export function tickHasOneOutcome(): Monitor {
  const ticks = new Map<string, TickRecorded>();
  return watching(['tick-recorded'], (fact) => {
    const key = keyOf(fact);
    if (fact.version !== 1) return `tick ${key} was written ${fact.version} times`;
    const first = ticks.get(key);
    ticks.set(key, first ?? fact);
    if (first === undefined || (first.outcome === fact.outcome && first.revision === fact.revision)) return undefined;
    return `tick ${key} is ${first.outcome} at revision ${first.revision} and ${fact.outcome} at ${fact.revision}`;
  });
}

/** A tick that is to be there some time before the end is told by then. */
const TOLD_WITHIN_MS = 10_000;
/** Corrections of a clock up to here bring no tick twice. */
const PUT_BACK_MS = 4_000;

/**
 * Where a schedule is changed in nothing but its words, each of its ticks falls to one edition, also the one that is
 * due in the very millisecond of the change: it is neither in two nor in none. Only what an edition had by a clock that
 * was ahead comes again once the clock is right. A backfill is no edition, and while a schedule rests it has no ticks.
 */
export function ticksFallToOneEdition(setup: Setup): Monitor {
  const tasks = tasksOf(setup);
  const ticks = new Map<string, Map<number, number>>();
  const editions = new Editions();
  const spans: { readonly taskId: string; readonly afterMs: number; readonly endMs: number }[] = [];
  /** Ticks in the span of a backfill, of a generation that is not known for an edition yet. */
  const doubtful: TickRecorded[] = [];
  const { retentionMs } = optionsOf(setup);
  /** By node, how far its time of the cluster is ahead of that of the run. */
  const epochsMs = new Map<string, number>();
  /** Ticks that were too old to be kept when an auditor came to them. Those before may have been removed unseen. */
  const outdated = new Set<string>();
  const take = ({ taskId, nominalMs, generation }: TickRecorded): string | undefined => {
    const ofTask = ticks.get(taskId) ?? new Map<number, number>();
    ticks.set(taskId, ofTask);
    const other = ofTask.get(nominalMs) ?? generation;
    ofTask.set(nominalMs, generation);
    if (other === generation || editions.isPutBack(taskId, Math.max(other, generation))) return undefined;
    return `tick ${nominalMs} of ${taskId} is in the editions ${other} and ${generation}`;
  };
  return {
    ...watching(['tick-recorded', 'schedule-changed', 'backfill-asked', 'cluster-time'], (fact, { node, atUs }) => {
      if (fact.type === 'cluster-time') {
        const epochMs = fact.clusterMs - atUs / 1000;
        epochsMs.set(node, epochMs);
        return editions.observeEpoch(epochMs);
      }
      if (fact.type === 'schedule-changed') return editions.observe(fact);
      if (fact.type === 'backfill-asked') return void spans.push(fact);
      editions.observeTick(fact, atUs / 1000);
      const isOutdated = fact.nominalMs < (epochsMs.get(node) ?? -Infinity) + atUs / 1000 - retentionMs;
      const isNew = ticks.get(fact.taskId)?.has(fact.nominalMs) !== true;
      if (isOutdated && isNew) outdated.add(`${fact.taskId} ${fact.nominalMs}`);
      const isInSpan = spans.some(
        ({ taskId, afterMs, endMs }) => taskId === fact.taskId && fact.nominalMs > afterMs && fact.nominalMs <= endMs,
      );
      return isInSpan && !editions.has(fact) ? void doubtful.push(fact) : take(fact);
    }),
    end() {
      for (const tick of doubtful) {
        const twice = editions.has(tick) ? take(tick) : undefined;
        if (twice !== undefined) return twice;
      }
      for (const [taskId, ofTask] of ticks) {
        const periodMs = periodOf(tasks.get(taskId));
        const nominals = [...ofTask.keys()].sort((a, b) => a - b);
        const last = Math.min(nominals.at(-1) ?? 0, editions.plannedThroughMs(taskId)) - TOLD_WITHIN_MS;
        const isGap = (ms: number, beforeMs: number): boolean =>
          ms < last &&
          ms - beforeMs > periodMs &&
          !outdated.has(`${taskId} ${ms}`) &&
          !editions.isPassedOver(taskId, beforeMs, ms);
        const gap = nominals.findIndex((ms, n) => isGap(ms, nominals[n - 1] ?? ms));
        if (gap > 0) return `no edition of ${taskId} has the tick between ${nominals[gap - 1]} and ${nominals[gap]}`;
      }
      return undefined;
    },
  };
}

interface Edition {
  readonly startMs: number;
  keptFromMs: number;
  throughMs: number;
  lastTickMs: number;
}

/** Where the editions of schedules begin, and how far they were planned. */
class Editions {
  private readonly known = new Map<string, Map<number, Edition>>();
  private readonly passedOver = new Map<string, { readonly fromMs: number; readonly toMs: number }[]>();
  /** The least and the most that the time of the cluster has been ahead of that of the run, at any node. */
  private readonly epochMs = { least: Infinity, most: -Infinity };

  observe({ taskId, generation, startMs, throughMs }: ScheduleChanged): undefined {
    const ofTask = this.known.get(taskId) ?? new Map<number, Edition>();
    this.known.set(taskId, ofTask);
    const edition = ofTask.get(generation) ?? { startMs, keptFromMs: startMs, throughMs, lastTickMs: 0 };
    ofTask.set(generation, edition);
    if (startMs > edition.keptFromMs) {
      const range = { fromMs: edition.throughMs, toMs: startMs };
      this.passedOver.set(taskId, [...(this.passedOver.get(taskId) ?? []), range]);
      edition.keptFromMs = startMs;
    }
    edition.throughMs = Math.max(edition.throughMs, throughMs);
  }

  observeEpoch(epochMs: number): undefined {
    this.epochMs.least = Math.min(this.epochMs.least, epochMs);
    this.epochMs.most = Math.max(this.epochMs.most, epochMs);
  }

  /** What an edition still owed when it ended is in the ledger alone. Only for ticks whose time some node has seen. */
  observeTick({ taskId, generation, nominalMs }: TickRecorded, runMs: number): void {
    if (nominalMs > this.epochMs.most + runMs) return;
    const edition = this.known.get(taskId)?.get(generation);
    if (edition !== undefined) edition.lastTickMs = Math.max(edition.lastTickMs, nominalMs);
  }

  has({ taskId, generation }: TickRecorded): boolean {
    return this.known.get(taskId)?.has(generation) ?? false;
  }

  /**
   * Whether an edition up to this one began well before the end of an earlier one: the time of the cluster was put
   * back.
   */
  isPutBack(taskId: string, latest: number): boolean {
    const hasTimeMoved = this.epochMs.most - this.epochMs.least > PUT_BACK_MS;
    let endMs = 0;
    for (const [generation, { startMs, throughMs, lastTickMs }] of this.known.get(taskId) ?? []) {
      if (startMs >= NEVER_MS) continue;
      if (generation <= latest && endMs - startMs > PUT_BACK_MS) return true;
      endMs = Math.max(endMs, throughMs, hasTimeMoved ? lastTickMs : 0);
    }
    return false;
  }

  /** How far the latest edition was planned. Ticks beyond it are those of a clock that was ahead. */
  plannedThroughMs(taskId: string): number {
    const ofTask = this.known.get(taskId) ?? new Map<number, Edition>();
    return ofTask.get(Math.max(...ofTask.keys()))?.throughMs ?? Infinity;
  }

  /** Whether an edition has let ticks between two times go, which would not have been kept, or the schedule rested then. */
  isPassedOver(taskId: string, afterMs: number, beforeMs: number): boolean {
    const ranges = [...(this.passedOver.get(taskId) ?? []), ...this.rests(taskId)];
    return ranges.some(({ fromMs, toMs }) => fromMs < beforeMs && toMs > afterMs);
  }

  private rests(taskId: string): readonly { readonly fromMs: number; readonly toMs: number }[] {
    const inOrder = [...(this.known.get(taskId) ?? [])].sort(([left], [right]) => left - right).map(([, one]) => one);
    const isLive = ({ startMs }: Edition): boolean => startMs < NEVER_MS;
    return inOrder.flatMap((edition, n) => {
      if (isLive(edition)) return [];
      const [before, after] = [inOrder.slice(0, n).findLast(isLive), inOrder.slice(n).find(isLive)];
      return [{ fromMs: before?.throughMs ?? 0, toMs: after?.startMs ?? Infinity }];
    });
  }
}

/** Of schedules that are due every so many seconds, always alike; Infinity for others. */
function periodOf(task: TaskDefinition | undefined): number {
  const expression = task?.schedule.kind === 'cron' ? task.schedule.expression : '';
  const seconds = Number(/^(?:\*|\d+)(?:\/(\d+))?( \*){5}$/.exec(expression.replace(/^\* /, '*/1 '))?.[1]);
  return 60 % seconds === 0 ? seconds * 1000 : Infinity;
}

/** Every tick that the calendar has, up to where its schedule has been worked off, is in the ledger. */
export function ticksAccounted(): Monitor {
  return watching(['tick-unaccounted'], (fact, { node }) => `${node} misses tick ${keyOf(fact)} in the ledger`);
}

/**
 * As `ticksAccounted`, where replicas need time to agree: nothing is missing in the last audit of any node. Nobody can
 * bring a tick to a node that stays down or cut off, or fetch one from it, so it is enough that such a tick is in some ledger.
 */
export function ticksAccountedAtLast(): Monitor {
  const lastAudits = new Map<
    string,
    { readonly node: string; readonly taskId: string; readonly unaccounted: number; readonly life: number }
  >();
  const lives = new Map<string, number>();
  const missed = new Map<string, Set<string>>();
  const holders = new Map<string, Set<string>>();
  const add = (sets: Map<string, Set<string>>, key: string, item: string): void =>
    void sets.set(key, (sets.get(key) ?? new Set<string>()).add(item));
  return {
    ...watching(['node-started', 'ticks-audited', 'tick-unaccounted', 'tick-recorded'], (fact, { node }) => {
      const life = lives.get(node) ?? 0;
      if (fact.type === 'node-started') return void lives.set(node, life + 1);
      const place = `${node} ${fact.taskId}`;
      if (fact.type === 'tick-recorded') add(holders, keyOf(fact), node);
      else if (fact.type === 'tick-unaccounted') {
        for (const key of [place, `${place} ${life}`]) add(missed, key, keyOf(fact));
      } else lastAudits.set(place, { ...fact, node, life });
      return undefined;
    }),
    end({ core }) {
      for (const [place, { node, taskId, unaccounted, life }] of lastAudits) {
        const isOutOfReach = (tick: string): boolean =>
          holders.has(tick) && !(core.includes(node) && core.some((other) => holders.get(tick)?.has(other)));
        // An audit counts what its own life has missed, so a tick of an earlier one excuses nothing.
        const missedTicks = [...(missed.get(`${place} ${life}`) ?? [])];
        const isLost = [...(missed.get(place) ?? [])].some((tick) => !holders.has(tick));
        if (unaccounted > (isLost ? 0 : missedTicks.filter(isOutOfReach).length)) {
          return `${node} misses ${unaccounted} ticks of ${taskId} in the ledger`;
        }
      }
      return undefined;
    },
  };
}

/** The ledger holds nothing that the calendar does not have. */
export function ticksKnown(): Monitor {
  return watching(
    ['tick-unknown'],
    (fact, { node }) => `${node} found tick ${keyOf(fact)}, which the calendar does not have`,
  );
}

/** So much later than its grace a tick was certainly missed. */
const MISSED_MS = 1_000;

/**
 * Where all missed ticks are to run, none is skipped that was due before its planner took over: it waits for the
 * execution before it.
 */
export function missedTicksRun(setup: Setup): Monitor {
  const tasks = tasksOf(setup);
  const epochsMs = new Map<string, number>();
  const mandates = new Map<number, { readonly node: string; sinceMs: number }>();
  return watching(['cluster-time', 'planner-active', 'tick-recorded'], (fact, { node, atUs }) => {
    if (fact.type === 'cluster-time') {
      epochsMs.set(node, fact.clusterMs - atUs / 1000);
      for (const mandate of mandates.values()) {
        if (mandate.node === node) mandate.sinceMs = Math.min(mandate.sinceMs, fact.clusterMs);
      }
      return undefined;
    }
    if (fact.type === 'planner-active') {
      const epochMs = epochsMs.get(node);
      if (epochMs !== undefined) mandates.set(fact.token, { node, sinceMs: epochMs + atUs / 1000 });
      return undefined;
    }
    const schedule = tasks.get(fact.taskId)?.schedule;
    if (schedule?.kind !== 'cron' || schedule.misfire !== 'run-all' || fact.outcome !== 'skipped-overlap')
      return undefined;
    const missedMs = (mandates.get(fact.plannerToken)?.sinceMs ?? 0) - schedule.misfireGraceMs - MISSED_MS;
    return fact.nominalMs < missedMs
      ? `tick ${keyOf(fact)} was missed, and is skipped though all are to run`
      : undefined;
  });
}

/** A tick that ran made its execution, and no execution comes from a tick that is not in the ledger. */
export function ticksMakeExecutions(): Monitor {
  const ran = new Map<string, TickRecorded>();
  const made = new Map<string, ExecutionChanged>();
  return {
    ...watching(['tick-recorded', 'execution-changed'], (fact) => {
      if (fact.type === 'execution-changed') {
        if (fact.nominalMs > 0 && !isStep(fact.executionId)) made.set(fact.executionId, fact);
      } else if (fact.outcome === 'ran') ran.set(fact.executionId, fact);
      return undefined;
    }),
    end() {
      for (const [executionId, tick] of ran) {
        if (!made.has(executionId)) return `tick ${keyOf(tick)} ran, but there is no execution ${executionId}`;
      }
      for (const executionId of made.keys()) {
        if (!ran.has(executionId)) return `execution ${executionId} comes from a tick that is not recorded to have run`;
      }
      return undefined;
    },
  };
}

/**
 * A schedule whose task is submitted to run once has ended: what was its generation then makes no execution any more.
 * Facts come late and in any order, so the revisions of the store tell what came first.
 */
export function endedSchedulesRest(setup: Setup): Monitor {
  const ends = new Set(setup.workload.flatMap(({ message }) => endIn(message)));
  const endedAt = new Map<string, number>();
  const generations = new Map<string, { readonly taskId: string; since: number; lastRan: number }>();
  return {
    ...watching(['execution-changed', 'schedule-changed', 'tick-recorded'], (fact) => {
      const { taskId, revision, generation } = fact;
      if (fact.type === 'execution-changed') {
        if (ends.has(fact.executionId)) endedAt.set(taskId, Math.min(endedAt.get(taskId) ?? Infinity, revision));
        return undefined;
      }
      const key = `${taskId}/${generation}`;
      const known = generations.get(key) ?? { taskId, since: Infinity, lastRan: 0 };
      generations.set(key, known);
      if (fact.type === 'schedule-changed') known.since = Math.min(known.since, revision);
      else if (fact.outcome === 'ran') known.lastRan = Math.max(known.lastRan, revision);
      return undefined;
    }),
    end() {
      for (const [key, { taskId, since, lastRan }] of generations) {
        const endRevision = endedAt.get(taskId) ?? Infinity;
        if (since < endRevision && lastRan > endRevision) return `schedule ${key} ran after its end`;
      }
      return undefined;
    },
  };
}

/** The execution of a submission that ends a schedule. */
function endIn(message: WorkItem['message']): readonly string[] {
  const { submissionId, task } = message as { readonly submissionId?: string; readonly task?: TaskDefinition };
  return task !== undefined && submissionId === endOf(task.id) ? [submittedExecutionId(task.id, submissionId)] : [];
}
