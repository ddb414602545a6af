import { taskIdOf, wasGivenBack } from '../../../scheduler/model/index.js';
import { runIn, KEYS, lastPartOf, openKey, revisionOfToken } from '../../../scheduler/store/index.js';
import type { Lookout, Monitor, Properties } from '../../../sim/properties/property.js';
import { checkedOnHealedNodes, watching } from '../../watching.js';
import { HANDED_OVER_TASK } from '../workloads/tasks/long-tasks.js';
import { getOrInsert } from '../../../runtime/collections/lists.js';
import { auditedRecords } from '../places.js';

type Checkpoint = { readonly attempt: number; readonly sequence: number };

/**
 * The store accepts an attempt's progress report only if the run is unchanged since that attempt was assigned. The
 * check allows observations to arrive in any order.
 */
function progressIsFenced(): Monitor {
  const changes = new Map<string, number[]>();
  const writes = new Map<string, { attempt: number; token: number; revision: number }[]>();
  return watching(['execution-changed', 'progress-stored'], (fact) => {
    const changed = getOrInsert(changes, fact.executionId, () => []);
    const written = getOrInsert(writes, fact.executionId, () => []);
    if (fact.type === 'progress-stored') written.push(fact);
    else if (!changed.includes(fact.revision)) changed.push(fact.revision);
    const late = written.find(({ token, revision }) =>
      changed.some((at) => at > revisionOfToken(token) && at < revision),
    );
    return (
      late &&
      `attempt ${late.attempt} of ${fact.executionId} stored progress at revision ${late.revision}, after the attempt had ended`
    );
  });
}

/**
 * An attempt never resumes from an outdated checkpoint. Once the store has acknowledged a progress report, later
 * attempts must get that checkpoint or a newer one.
 */
function checkpointsAreLatest(): Monitor {
  const stored = new Map<string, Checkpoint[]>();
  const checkpoints = new Map<number, Checkpoint>();
  return watching(['progress-stored', 'attempt-resumed', 'attempt-started'], (fact) => {
    const saved = getOrInsert(stored, fact.executionId, () => []);
    if (fact.type === 'progress-stored') saved.push(fact);
    if (fact.type === 'attempt-resumed')
      checkpoints.set(fact.token, { attempt: fact.fromAttempt, sequence: fact.sequence });
    if (fact.type !== 'attempt-started') return undefined;
    const from = checkpoints.get(fact.token) ?? { attempt: 0, sequence: 0 };
    const missed = saved.findLast(
      ({ attempt, sequence }) => attempt < fact.attempt && (attempt - from.attempt || sequence - from.sequence) > 0,
    );
    return (
      missed &&
      `attempt ${fact.attempt} of ${fact.executionId} starts without progress ${missed.sequence} of attempt ${missed.attempt}`
    );
  });
}

const progressIsCleanedUp = checkedOnHealedNodes((node, end) => {
  const copy = auditedRecords(end, node);
  const left = [...copy.keys()].find((key) => key.startsWith(KEYS.progress) && !copy.has(openKey(lastPartOf(key))));
  return left && `${left} was left behind by a run that has ended`;
});

/**
 * An attempt that is handed over to another worker does not count towards `maxAttempts`. A run never exceeds
 * `maxAttempts`, and fails only after using all of its attempts.
 */
const handOversCostNoAttempt = checkedOnHealedNodes((node, end) => {
  for (const entry of auditedRecords(end, node).values()) {
    const isMeant = entry.key.startsWith(KEYS.doneRuns) && taskIdOf(lastPartOf(entry.key)) === HANDED_OVER_TASK;
    const run = isMeant ? runIn(entry)?.value : undefined;
    if (run === undefined) continue;
    const { executionId, state, history, task } = run;
    const allowed = task.retry.maxAttempts;
    const attempted = history.filter((attempt) => !wasGivenBack(attempt));
    // A task with a single attempt must never start twice, so for such a task a handed-over attempt does count.
    const spent = attempted.filter(({ outcome }) => allowed === 1 || outcome !== 'handed-over').length;
    if (state === 'FAILED' ? spent !== allowed : spent > allowed)
      return `${executionId} is ${state} after ${spent} of ${allowed} attempts`;
  }
  return undefined;
});

function resumedAfterTakingBack(): Lookout {
  const taken = new Set<string>();
  return watching(['execution-taken-back', 'attempt-resumed'], (fact) => {
    if (fact.type === 'attempt-resumed') return taken.has(`${fact.executionId}#${fact.fromAttempt}`);
    taken.add(`${fact.executionId}#${fact.attempt}`);
    return false;
  });
}

/** Adds properties about progress reports, and about attempts that are handed over to another worker. */
export function withLongWorkProperties({ always, eventually, sometimes }: Properties): Properties {
  return {
    always: { ...always, 'progress-is-fenced': progressIsFenced, 'checkpoints-are-latest': checkpointsAreLatest },
    eventually: {
      ...eventually,
      'progress-is-cleaned-up': progressIsCleanedUp,
      'hand-overs-cost-no-attempt': handOversCostNoAttempt,
    },
    sometimes: {
      ...sometimes,
      'resumed-after-taking-back': resumedAfterTakingBack,
      'attempt-handed-over': () => watching(['attempt-reported'], ({ outcome }) => outcome === 'handed-over'),
    },
  };
}
