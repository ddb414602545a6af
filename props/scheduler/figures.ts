import type { Setup } from '../../sim/setup.js';
import type { Gauge } from '../../sim/properties/property.js';
import { isTerminal } from '../../scheduler/index.js';
import { factOf } from './facts.js';
import { LeaderTerms, overlapMs } from './leader-terms.js';
import { acceptedTasksLost } from './progress.js';

/**
 * Computes the figures for comparing coordinators from the observations of a simulation.
 *
 * - `tasksAccepted`: accepted submissions.
 * - `tasksLost`: accepted submissions that should have finished by the end of the simulation but did not.
 * - `executedTwice`: runs for which the store accepted a success report from two attempts.
 * - `attemptsRepeated`: started attempts other than the first attempt of a run.
 * - `effectsTwice`: runs whose effect was applied twice.
 * - `effectsRefused`: effects that the sink rejected.
 * - `splitBrainMs`: the total time during which two planners considered themselves the leader.
 */
export function schedulerFigures(_setup: Setup): Gauge {
  const lost = acceptedTasksLost();
  const parts = [taskCounts(), effectCounts(), splitBrainTime()];
  return {
    observe(record) {
      lost.observe(record);
      for (const part of parts) part.observe(record);
    },
    end(end) {
      const figures: Record<string, readonly number[]> = { tasksLost: [lost.end(end).length] };
      for (const part of parts) Object.assign(figures, part.end(end));
      return figures;
    },
  };
}

function taskCounts(): Gauge {
  const accepted = new Set<string>();
  const successes = new Map<string, Set<string>>();
  let attemptsRepeated = 0;
  return {
    observe(record) {
      const acceptance = factOf(record, 'task-accepted');
      if (acceptance !== undefined) accepted.add(`${acceptance.taskId} ${acceptance.executionId}`);
      const started = factOf(record, 'attempt-started');
      if (started !== undefined && started.attempt > 1) attemptsRepeated++;
      const report = factOf(record, 'attempt-reported');
      if (report?.outcome !== 'succeeded' || !isTerminal(report.state)) return;
      const tokens = successes.get(report.executionId) ?? new Set<string>();
      // On gossip, two nodes can issue the same token.
      successes.set(report.executionId, tokens.add(`${record.node} ${record.incarnation} ${report.token}`));
    },
    end: () => ({
      tasksAccepted: [accepted.size],
      executionsSucceeded: [successes.size],
      executedTwice: [[...successes.values()].filter((tokens) => tokens.size > 1).length],
      attemptsRepeated: [attemptsRepeated],
    }),
  };
}

function effectCounts(): Gauge {
  const applied = new Map<string, number>();
  let refused = 0;
  return {
    observe(record) {
      const fact = factOf(record, 'effect-applied');
      if (fact !== undefined) applied.set(fact.executionId, (applied.get(fact.executionId) ?? 0) + 1);
      if (factOf(record, 'effect-refused') !== undefined) refused++;
    },
    end: () => ({
      effectsApplied: [applied.size],
      effectsTwice: [[...applied.values()].filter((count) => count > 1).length],
      effectsRefused: [refused],
    }),
  };
}

function splitBrainTime(): Gauge {
  const planners = new LeaderTerms('planner');
  return {
    observe: (record) => planners.observe(record),
    end: ({ simulatedMs }) => ({ splitBrainMs: [overlapMs(planners.until(simulatedMs))] }),
  };
}
