import { submissionIsOneRun } from '../../props/scheduler/effects.js';
import {
  claimsExclusive,
  runEndsOnce,
  reportsExclusive,
  tokensDiffer,
  transitionsLegal,
} from '../../props/scheduler/runs.js';
import type { Lookout, Monitor, Properties } from '../../sim/properties/property.js';
import { checksInSet } from '../../sim/properties/property-set.js';
import type { Setup } from '../../sim/setup.js';
import { checking, type HandlerCheck } from './check.js';
import { handlerObservation } from './observations.js';
import { Progress, PROGRESS_TYPES, type Timing } from './progress.js';

/** The `sometimes` property that ends a seed. */
export const WORK_FINISHED = 'work-finished';

/** The scheduler's safety properties that hold for any workload. */
const OF_SCHEDULER: Properties['always'] = checksInSet('scheduler-properties', {
  'submission-is-one-execution': submissionIsOneRun,
  'transitions-legal': transitionsLegal,
  'execution-ends-once': runEndsOnce,
  'claims-exclusive': claimsExclusive,
  'tokens-differ': tokensDiffer,
  'reports-exclusive': reportsExclusive,
});

/** Returns the properties of a `handlerScenario`: the built-in ones, the user's `check`, and the user's `own`. */
export function handlerProperties(
  timing: Timing,
  hasFaults: boolean,
  check: HandlerCheck | undefined,
  own: Properties,
): Properties {
  return {
    always: {
      ...OF_SCHEDULER,
      'submissions-accepted': submissionsAccepted,
      // End checks are reported in this order, and unfinished work explains most other failures.
      'work-finishes': (setup) => failsIfUnfinished(new Progress(setup, timing)),
      'handlers-run': handlersRun,
      ...(check !== undefined && { check: () => checking(check) }),
      ...own.always,
    },
    eventually: own.eventually,
    sometimes: {
      [WORK_FINISHED]: (setup) => reachedWhenSettled(setup, timing),
      'handler-returned': () => seen('handler-returned'),
      ...(hasFaults && { 'attempt-interrupted': attemptInterrupted }),
      ...own.sometimes,
    },
  };
}

function submissionsAccepted(): Monitor {
  return {
    watches: ['submission-rejected'],
    isTripwire: true,
    observe(record) {
      const rejected = handlerObservation(record, 'submission-rejected');
      return rejected && `cannot submit "${rejected.task}": ${rejected.reason}`;
    },
  };
}

function failsIfUnfinished(progress: Progress): Monitor {
  return {
    watches: PROGRESS_TYPES,
    observe: (record) => void progress.observe(record),
    end: () => progress.unfinished(),
  };
}

function reachedWhenSettled(setup: Setup, timing: Timing): Lookout {
  const progress = new Progress(setup, timing);
  return {
    watches: [...PROGRESS_TYPES, 'time-passed'],
    observe(record) {
      if (record.observation.type === 'time-passed') return progress.isSettled(record.atUs / 1000);
      progress.observe(record);
      return false;
    },
  };
}

function handlersRun(): Monitor {
  let hasRun = false;
  return {
    watches: ['handler-started'],
    observe: () => void (hasRun = true),
    end: () =>
      hasRun
        ? undefined
        : 'no handler ran; add "submit" or "clients", or set "now" to a few seconds before a tick of a schedule',
  };
}

function seen(type: string): Lookout {
  return { watches: [type], observe: () => true };
}

/** Reached when an attempt was lost, because its worker crashed or lost its lease. */
function attemptInterrupted(): Lookout {
  return {
    watches: ['run-ended'],
    observe: (record) =>
      handlerObservation(record, 'run-ended')?.attempts.some(({ outcome }) => outcome === 'lost') === true,
  };
}
