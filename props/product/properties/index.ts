// The properties of the product scenarios. `never` fails on a single observation, and `checking` examines the whole
// history.
import type { Lookout, Monitor, Properties } from '../../../sim/properties/property.js';
import { NO_FAILURE, RESTART_CODE, type ProductObservation } from '../application/observations.js';
import * as effects from './effects.js';
import * as flow from './flow.js';
import { checking } from './history.js';
import * as outcomes from './outcomes.js';
import * as records from './records.js';
import * as refusals from './refusals.js';

type Seen = ProductObservation | { type: 'process-exited'; code: number };

/** Makes a property that fails as soon as `violation` returns a message for an observation. */
function never(violation: (seen: Seen) => string | false): () => Monitor {
  return () => ({ isTripwire: true, observe: ({ observation }) => violation(observation as Seen) || undefined });
}

/** Makes a property that at least one seed of a hunt must reach. */
function sometimes(happens: (seen: Seen) => boolean): () => Lookout {
  return () => ({ observe: ({ observation }) => happens(observation as Seen) });
}

function succeeds(call: string): () => Lookout {
  return sometimes((seen) => seen.type === 'called' && seen.call === call && seen.failure === NO_FAILURE);
}

/** Describes an uncaught error, a logged error, an undocumented error or an unplanned exit. False for anything else. */
function crashOf(seen: Seen): string | false {
  if (seen.type === 'uncaught') return seen.message;
  if (seen.type === 'logged') return seen.level === 'error' && `${seen.message}: ${seen.fields}`;
  if (seen.type === 'called')
    return seen.failure === 'unexpected' && `${seen.call} of ${seen.path} threw ${String(seen.value)}`;
  return seen.type === 'process-exited' && seen.code !== RESTART_CODE && `a process exited with code ${seen.code}`;
}

export const productProperties: Properties = {
  always: {
    'nothing-crashes': never(crashOf),
    'values-arrive-intact': never((seen) => seen.type === 'mismatch' && seen.message),
    'exercises-pass': never((seen) => seen.type === 'exercise-failed' && seen.message),
    'accepted-runs-end': never(
      (seen) =>
        seen.type === 'user-finished' &&
        seen.unfinished.length > 0 &&
        `the user still waits for: ${seen.unfinished.join('; ')}`,
    ),
    'results-match-programs': checking(outcomes.resultsAreRight, outcomes.resultsNeverChange),
    'valid-calls-are-accepted': checking(
      refusals.rejectionsAreJustified,
      refusals.onlyEndedRunsRefuse,
      refusals.calmSchedulersRespond,
    ),
    'keys-deduplicate': checking(outcomes.keysDeduplicate),
    'replays-agree': checking(outcomes.replaysSeeTheSameValues),
    'signals-are-read-or-reported': checking(
      outcomes.signalsAreReadOrReported,
      outcomes.lateSignalsAreNotRead,
      outcomes.timelySignalsAreRead,
    ),
    'ends-are-announced': checking(outcomes.failuresAreNotified, outcomes.eventsAreTrue),
    'effects-happen-once': checking(
      effects.effectsHappenOnce,
      effects.successesHaveTheirEffects,
      effects.workIsNotRepeated,
      effects.abortsAreJustified,
    ),
    'failures-are-compensated': checking(effects.failuresAreCompensated),
    'limits-hold': checking(flow.limitsHold, flow.pausesHold),
    'order-holds': checking(flow.orderHolds),
    'delays-hold': checking(flow.delaysHold, flow.ticksRun),
    'cancellation-stops-starts': checking(flow.cancellationStopsStarts),
    'history-is-true': checking(
      records.listsAreTrue,
      records.statisticsAreTrue,
      records.creationsAreTrue,
      records.stepsAreListed,
    ),
    'logs-are-true': checking(records.logsAreTrue, records.recordedAttemptsMayLog),
    'store-shrinks': checking(records.storeShrinks),
  },
  sometimes: {
    'user-finished': sometimes(({ type }) => type === 'user-finished'),
    'run-retried': succeeds('retry'),
    'signal-accepted': succeeds('signal'),
    'step-compensated': sometimes((seen) => seen.type === 'undo-started'),
    'run-paused-by-deploy': sometimes((seen) => seen.type === 'logged' && seen.message === 'run-paused'),
    'backup-restored': sometimes((seen) => seen.type === 'phase' && seen.phase === 'restored'),
    'outcome-unknown': sometimes(
      (seen) => seen.type === 'called' && seen.call === 'submit' && seen.failure === 'unknown',
    ),
  },
};
