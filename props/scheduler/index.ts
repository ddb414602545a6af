import type { Guarantees } from '../../protocols/coordinator/index.js';
import { schedulerPromise } from '../../scheduler/index.js';
import { propertiesInSet } from '../../sim/properties/property-set.js';
import type { Properties } from '../../sim/properties/property.js';
import { effectAtMostOnce, effectTokensRise, submissionIsOneRun } from './effects.js';
import {
  attemptsBounded,
  overlapsSkipped,
  claimsExclusive,
  runEndsOnce,
  recordsReadable,
  reportsExclusive,
  tokensDiffer,
  transitionsLegal,
} from './runs.js';
import { onceFormed } from './formation.js';
import { backlogOutgrewMemory, historyKeepsToItsBounds } from './retention/bounds.js';
import { deadWorkersGetNoWork } from './workers/dead-workers.js';
import { limitsKept, limitsRefused } from './limits/limits.js';
import { runsHaveOnePlace } from './places.js';
import { deposedDispatchersCommitNothing, deposedPlannersCommitNothing, mandatesExclusive } from './planners.js';
import {
  acceptedTasksEnd,
  acceptedTasksThatSpreadEnd,
  runsEnd,
  runsThatSpreadEnd,
  onePlannerAtLast,
  schedulesKeepUp,
  submissionsEnd,
  ticksGoOn,
} from './progress.js';
import { onceSpread } from './schedules/lost-schedules.js';
import { pacedByTwoDispatchers, ratesKept } from './limits/rates.js';
import { withRealWorkProperties } from './workers/real-work.js';
import { sagasEndWhole, sagaUndone } from './workflows/sagas.js';
import { ticksFallToOneEdition } from './schedules/editions.js';
import * as reachability from './reachability.js';
import {
  endedSchedulesRest,
  missedTicksRun,
  tickHasOneOutcome,
  ticksAccounted,
  ticksAccountedAtLast,
  ticksKnown,
  ticksMakeRuns,
} from './schedules/ticks.js';
import { moreUrgentFirst } from './limits/priorities.js';

import {
  conductorChanged,
  elementsKeepTheirNumber,
  stepCancelled,
  stepsStartOnce,
  stepsComeInOrder,
  stepsEndWithTheirRun,
  workflowSucceeded,
} from './workflows/workflows.js';

export { DEFAULT_TASKS } from './workloads/tasks/default-tasks.js';
export { drawOptions, type DrawnOptions } from './drawn-options.js';
export { factOf } from './facts.js';
export { schedulerFigures } from './figures.js';
export { SINK_NODE, simulateTaskWork } from './workloads/tasks/simulated-work.js';
export { submitter } from './workloads/submitter.js';
export { drawBacklog } from './workloads/backlog.js';
export { drawTaskBursts } from './workloads/bursts.js';
export { drawWorkflows } from './workloads/workflows/workflows.js';
export { ALL_OPERATIONS, drawOperations, drawOverlaps, drawRhythm, drawWorkload } from './workloads/workload.js';
export { drawLimits, drawPriorities, drawUnenforceableLimits } from './workloads/tasks/queued-tasks.js';

const SET = 'scheduler-properties';

/**
 * Safety properties for every coordinator: side effects with a stale fencing token are rejected, and no stored record
 * is lost or unreadable.
 */
const always: Properties['always'] = Object.freeze({
  'effect-at-most-once': effectAtMostOnce,
  'submission-is-one-execution': submissionIsOneRun,
  'attempts-bounded': attemptsBounded,
  'records-readable': recordsReadable,
  'ticks-known': ticksKnown,
});

/** Additional safety properties for coordinators with linearizable transactions and exclusive leaders. */
const alwaysLinearizable: Properties['always'] = Object.freeze({
  'effect-tokens-rise': effectTokensRise,
  'transitions-legal': transitionsLegal,
  'execution-ends-once': runEndsOnce,
  'claims-exclusive': claimsExclusive,
  'tokens-differ': tokensDiffer,
  'reports-exclusive': reportsExclusive,
  'overlaps-skipped': overlapsSkipped,
  'tick-has-one-outcome': tickHasOneOutcome,
  'ticks-accounted': ticksAccounted,
  'ticks-fall-to-one-edition': ticksFallToOneEdition,
  'ticks-make-executions': ticksMakeRuns,
  'ended-schedules-rest': endedSchedulesRest,
  'missed-ticks-run': missedTicksRun,
  'deposed-planners-commit-nothing': deposedPlannersCommitNothing,
  'deposed-dispatchers-commit-nothing': deposedDispatchersCommitNothing,
  'dead-workers-get-no-work': deadWorkersGetNoWork,
  'mandates-exclusive': mandatesExclusive,
  'steps-begin-once': stepsStartOnce,
  'steps-come-in-order': stepsComeInOrder,
  'elements-keep-their-number': elementsKeepTheirNumber,
  'more-urgent-first': moreUrgentFirst,
  'limits-kept': limitsKept,
  'rates-kept': ratesKept,
  'sagas-end-whole': sagasEndWhole,
});

const eventually: Properties['eventually'] = Object.freeze({
  'accepted-tasks-end': acceptedTasksEnd,
  'executions-end': runsEnd,
  'submissions-end': () => onceFormed(submissionsEnd()),
  'one-planner-at-last': () => onceFormed(onePlannerAtLast()),
  'ticks-go-on': (setup) => ticksGoOn(setup),
  'schedules-keep-up': (setup) => schedulesKeepUp(setup),
});

/**
 * Liveness properties for gossip, where a member acknowledges a task before replicating it. If that member then fails
 * for good, the task is lost, so these variants check only the runs and schedules that a surviving member has seen.
 */
const eventuallyOnceSpread: Properties['eventually'] = Object.freeze({
  ...eventually,
  'accepted-tasks-end': acceptedTasksThatSpreadEnd,
  'executions-end': runsThatSpreadEnd,
  'ticks-go-on': onceSpread(ticksGoOn),
  'schedules-keep-up': onceSpread(schedulesKeepUp),
  'ticks-accounted-at-last': ticksAccountedAtLast,
});

const sometimes: Properties['sometimes'] = Object.freeze({
  'planner-changed': reachability.plannerChanged,
  'worker-died-holding-task': reachability.workerDiedHoldingTask,
  'worker-lease-warned': reachability.leaseWarned,
  'worker-lease-lost': reachability.leaseLost,
  'execution-reaped': reachability.runReaped,
  'stale-effect-refused': reachability.staleEffectRefused,
  'duplicate-effect-refused': reachability.duplicateEffectRefused,
  'attempt-retried': reachability.attemptRetried,
  'attempt-timed-out': reachability.attemptTimedOut,
  'attempts-exhausted': reachability.attemptsExhausted,
  'execution-cancelled': reachability.runCancelled,
  'submission-deduplicated': reachability.submissionDeduplicated,
  'submission-repeated': reachability.submissionRepeated,
  'report-refused': reachability.reportRefused,
  'tick-caught-up': reachability.tickCaughtUp,
  'tick-coalesced': reachability.tickCoalesced,
  'tick-skipped-by-misfire': reachability.tickMisfired,
  'tick-skipped-by-overlap': reachability.tickOverlapped,
  'tick-superseded': reachability.tickSuperseded,
});

/** Returns the scheduler properties that a coordinator with these guarantees must satisfy. */
export function schedulerProperties({ consistency }: Guarantees): Properties {
  if (consistency === 'linearizable') {
    return propertiesInSet(SET, {
      always: { ...always, ...alwaysLinearizable },
      eventually: {
        ...eventually,
        'executions-have-one-place': runsHaveOnePlace,
        'history-keeps-to-its-bounds': historyKeepsToItsBounds,
        'steps-end-with-their-run': stepsEndWithTheirRun,
      },
      sometimes: {
        ...sometimes,
        'dispatcher-changed': reachability.dispatcherChanged,
        'executions-assigned-together': reachability.runsAssigned,
        'paced-by-two-dispatchers': pacedByTwoDispatchers,
        'backlog-outgrew-memory': backlogOutgrewMemory,
        'conductor-changed': conductorChanged,
        'step-cancelled': stepCancelled,
        'workflow-succeeded': workflowSucceeded,
        'saga-undone': sagaUndone,
      },
    });
  }
  return propertiesInSet(SET, {
    always: { ...always, 'limits-refused': limitsRefused },
    eventually: eventuallyOnceSpread,
    sometimes: { ...sometimes, 'planners-overlapped': reachability.plannersOverlapped },
  });
}

/**
 * Returns `schedulerProperties` plus the properties that observe attempts as they execute, which is possible only in a
 * simulation.
 */
export function simulatedProperties(guarantees: Guarantees): Properties {
  const completesOnce = schedulerPromise(guarantees).completions === 'once';
  return propertiesInSet(SET, withRealWorkProperties(schedulerProperties(guarantees), completesOnce));
}
