import { getOrInsert } from '../../../runtime/collections/lists.js';
import type { ScheduleChanged, TickRecorded } from '../../../scheduler/index.js';
import { NEVER_MS } from '../../../scheduler/store/index.js';
import type { Lookout, Monitor, Properties } from '../../../sim/index.js';
import { collecting, watching } from '../../watching.js';
import { BACKFILLED, MANAGED, MANAGED_PERIOD_MS } from '../workloads/managed-schedules.js';
import { Histories } from '../histories.js';

/** Adds properties about schedules that an operator pauses, removes and backfills. */
export function withScheduleProperties({ always, eventually }: Properties): Properties {
  return {
    always: { ...always, 'resting-schedules-run-nothing': restingSchedulesRunNothing },
    eventually: {
      ...eventually,
      'backfills-are-whole': backfillsAreWhole,
      'resumed-schedules-tick': resumedSchedulesTick,
    },
    sometimes: {
      'backfill-outlasted-its-planner': backfillOutlastedItsPlanner,
      'backfill-ended-by-removal': backfillEndedByRemoval,
      'schedule-resumed': scheduleResumed,
    },
  };
}

function isInactive({ startMs }: ScheduleChanged): boolean {
  return startMs >= NEVER_MS;
}

/** While a schedule is paused or removed, none of its ticks run, including backfill ticks. */
function restingSchedulesRunNothing(): Monitor {
  const cursors = new Histories<ScheduleChanged>();
  const ran: TickRecorded[] = [];
  return {
    ...collecting(['schedule-changed', 'tick-recorded'], (fact) => {
      if (fact.type === 'schedule-changed') cursors.add(fact.taskId, fact);
      else if (fact.outcome === 'ran') ran.push(fact);
    }),
    end() {
      // The schedule's record is written atomically with each tick.
      const tick = ran.find(({ taskId, revision }) => [cursors.at(taskId, revision) ?? []].flat().some(isInactive));
      return (
        tick && `${tick.executionId} was created at revision ${tick.revision}, while its schedule was paused or removed`
      );
    },
  };
}

/**
 * An accepted backfill records exactly the ticks in its span, even if the planner changes. All of them run unless the
 * schedule is removed. A schedule that is still paused at the end may have ticks outstanding.
 */
function backfillsAreWhole(): Monitor {
  const cursors = new Histories<ScheduleChanged>();
  const backfills: { taskId: string; generation: number; afterMs: number; endMs: number }[] = [];
  const ticks = new Map<string, Map<number, TickRecorded>>();
  return {
    ...collecting(['schedule-changed', 'tick-recorded', 'operator-answered'], (fact) => {
      if (fact.type === 'schedule-changed') return cursors.add(fact.taskId, fact);
      if (fact.type === 'tick-recorded') {
        getOrInsert(ticks, `${fact.taskId}/${fact.generation}`, () => new Map()).set(fact.nominalMs, fact);
      } else if (fact.request.type === 'backfill-schedule' && fact.answer.type === 'backfill-begun') {
        backfills.push({ ...fact.request, generation: fact.answer.generation });
      }
    }),
    end() {
      for (const { taskId, generation, afterMs, endMs } of backfills) {
        const key = `${taskId}/${generation}`;
        const recorded = ticks.get(key) ?? new Map<number, TickRecorded>();
        const expected = ticksBetween(afterMs, endMs);
        for (const tick of recorded.values()) {
          if (!expected.includes(tick.nominalMs))
            return `backfill ${key} has the tick ${tick.nominalMs}, outside its span`;
          const cursor = cursors.at(tick.taskId, tick.revision);
          if (tick.outcome !== 'ran' && cursor !== undefined && !isInactive(cursor)) {
            return `tick ${tick.nominalMs} of backfill ${key} is ${tick.outcome}`;
          }
        }
        const missing = expected.find((nominalMs) => !recorded.has(nominalMs));
        const isRequired = !cursors.of(taskId).slice(-1).some(isInactive);
        if (missing !== undefined && isRequired) return `backfill ${key} never recorded tick ${missing}`;
      }
      return undefined;
    },
  };
}

function ticksBetween(afterMs: number, endMs: number): readonly number[] {
  const [before, last] = [Math.floor(afterMs / MANAGED_PERIOD_MS), Math.floor(endMs / MANAGED_PERIOD_MS)];
  return Array.from({ length: last - before }, (_, n) => (before + n + 1) * MANAGED_PERIOD_MS);
}

/** An active schedule must have a regular tick in this final period of the simulation. */
const QUIET_MS = 12_000;

/**
 * After the faults are healed, an active schedule produces regular ticks, regardless of earlier commands and of any
 * backfill in progress.
 */
function resumedSchedulesTick(): Monitor {
  const cursors = new Histories<ScheduleChanged>();
  const lastMs = new Map<string, number>();
  return {
    ...collecting(['schedule-changed', 'tick-recorded'], (fact, { atUs }) => {
      const key = `${fact.taskId}/${fact.generation}`;
      if (fact.type === 'schedule-changed') cursors.add(fact.taskId, fact);
      if (fact.type === 'tick-recorded' || !lastMs.has(key)) lastMs.set(key, Math.floor(atUs / 1000));
    }),
    end({ simulatedMs }) {
      for (const taskId of [BACKFILLED, MANAGED]) {
        const last = cursors.of(taskId).at(-1);
        if (last === undefined || isInactive(last)) continue;
        const quietMs = simulatedMs - lastMs.get(`${taskId}/${last.generation}`)!;
        if (quietMs > QUIET_MS) return `schedule ${taskId} is active but has not ticked in the last ${quietMs} ms`;
      }
      return undefined;
    },
  };
}

/**
 * Builds a `sometimes` property. It calls the predicate with each tick of an accepted backfill and with that backfill's
 * first tick.
 */
function watchingBackfills(matches: (tick: TickRecorded, first: TickRecorded) => boolean): Lookout {
  const firsts = new Map<string, TickRecorded | undefined>();
  return watching(['tick-recorded', 'operator-answered'], (fact) => {
    if (fact.type === 'operator-answered') {
      const { answer } = fact;
      if (answer.type === 'backfill-begun') firsts.set(`${answer.taskId}/${answer.generation}`, undefined);
      return false;
    }
    const key = `${fact.taskId}/${fact.generation}`;
    if (!firsts.has(key)) return false;
    const first = firsts.get(key) ?? fact;
    firsts.set(key, first);
    return matches(fact, first);
  });
}

function backfillOutlastedItsPlanner(): Lookout {
  return watchingBackfills((tick, first) => tick.plannerToken !== first.plannerToken);
}

function backfillEndedByRemoval(): Lookout {
  return watchingBackfills(({ outcome }) => outcome === 'superseded');
}

function scheduleResumed(): Lookout {
  return watching(
    ['operator-answered'],
    ({ answer }) => answer.type === 'schedule-changed' && answer.change === 'resume' && !answer.isDuplicate,
  );
}
