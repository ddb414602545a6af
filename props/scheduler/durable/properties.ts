import { plainEqual } from '../../../protocols/store/index.js';
import { isTerminal } from '../../../scheduler/index.js';
import { taskIdOf } from '../../../scheduler/model/index.js';
import type { Lookout, Properties } from '../../../sim/index.js';
import { watching, firstViolation } from '../../watching.js';
import { DUE_BEFORE_END_MS } from '../progress.js';
import { nothingIsLeftBehind } from '../retention/leftovers.js';
import { CLOCK_SLACK_MS, clockErrorMs } from '../run-log.js';
import { tasksOf } from '../workloads/workload.js';
import { isLongAgo, ofEachRun, scriptOf, type ScriptedAttempt } from './script-log.js';
import { childrenOf, isStepRetry, recordsToKeep, stepsToUndo } from './script.js';
import {
  signalsAreNotLost,
  signalsArriveOnce,
  signalsKeepTheirOrder,
  submissionCreatesOneRun,
  unreadSignalsAreHandled,
} from './signals.js';

/** Checks every pair of attempts that share a journal. */
function ofEachPair(check: (earlier: ScriptedAttempt, later: ScriptedAttempt) => string | undefined) {
  return ofEachRun(({ attempts }) =>
    firstViolation(attempts.entries(), ([at, later]) =>
      firstViolation(attempts.slice(0, at), (earlier) =>
        earlier.scope === later.scope ? check(earlier, later) : undefined,
      ),
    ),
  );
}

/** All attempts that know the record at a position know the same record. */
const recordsNeverChange = ofEachPair((earlier, later) => {
  const at = earlier.records.findIndex(
    (record, n) => n < later.records.length && !plainEqual(record, later.records[n]!),
  );
  if (at < 0) return undefined;
  return `record ${at} was ${JSON.stringify(earlier.records[at])}, and later ${JSON.stringify(later.records[at])}`;
});

const recordedStepsNeverRunAgain = ofEachPair((earlier, later) =>
  firstViolation(later.steps, ({ kind, index }) =>
    earlier.records.some((record) => record.kind === kind && record.index === index)
      ? `token ${later.token} ran step ${index}, which token ${earlier.token} had recorded as ${kind}`
      : undefined,
  ),
);

/** Once an attempt has read the journal, no earlier attempt can add to it. */
const journalsHaveOneWriter = ofEachRun(({ attempts }) =>
  firstViolation(attempts, ({ token, scope, loaded }) => {
    if (loaded === undefined) return undefined;
    const unread = attempts.flatMap((other) => (other.scope === scope ? other.records.slice(loaded.length) : []));
    const late = unread.find((record) => record.token < token);
    return late && `token ${late.token} appended a record after token ${token} had read ${loaded.length} records`;
  }),
);

/** A run that has had no message does not start again before the time until which it suspended. */
const sleepsNeverEndEarly = ofEachRun(({ executionId, attempts }, { log, ofTask }) => {
  const messagedMs = Math.min(...ofTask.map((run) => run.messagedMs));
  const { states = [], works = [], snoozes = [] } = log.get(executionId) ?? {};
  const inputOf = (token: number) => [...works, ...snoozes].find(({ input }) => input.fencingToken === token)?.input;
  return firstViolation(attempts.entries(), ([at, { token, wait, records }]) => {
    const next = attempts[at + 1];
    // A parent may be woken by the message of an earlier child, and a child by its parent's cancellation.
    const mayBeWoken =
      records.some(({ kind, untilMs }) => kind === 'started' && untilMs === undefined) ||
      (executionId.includes('=child-') && states.at(-1)?.state !== 'SUCCEEDED');
    if (wait?.untilMs === undefined || next === undefined || mayBeWoken || messagedMs < next.startedMs)
      return undefined;
    // If the worker was lost before it stored the suspension, the run is retried with the next attempt number.
    if (inputOf(token)?.attempt !== inputOf(next.token)?.attempt) return undefined;
    const earlyMs = wait.untilMs - log.clockOffsetMs.max - next.startedMs;
    return earlyMs > clockErrorMs(log) ? `it woke ${Math.round(earlyMs)} ms early, without a message` : undefined;
  });
});

/** A run that fails or is cancelled has compensated all its recorded steps, and has waited for its child. */
const compensationsAreComplete = ofEachRun(({ executionId, attempts }, { log }) => {
  const { states = [] } = log.get(executionId) ?? {};
  const state = states.at(-1)?.state;
  const last = attempts.findLast(({ loaded }) => loaded !== undefined);
  if ((state !== 'FAILED' && state !== 'CANCELLED') || last === undefined) return undefined;
  const left = stepsToUndo({ script: scriptOf(executionId, log), records: last.records });
  if (left.length > 0) return `it is ${state}, but step ${left.at(-1)} was not compensated`;
  const openChild = attempts
    .map(({ wait }) => wait?.childId)
    .find((id) => {
      const end = id === undefined ? undefined : log.get(id)?.states.at(-1);
      return end !== undefined && isTerminal(end.state) && end.revision > states.at(-1)!.revision;
    });
  return openChild && `it was ${state} before its child ${openChild} had ended`;
});

/**
 * No run waits for ever. The client sends a signal for every wait, so a run that is still waiting without a timeout
 * has slept through a signal or through the end of its child.
 */
const runsWakeForMessages = ofEachRun(({ executionId, attempts, accepted }, { log, end }) => {
  const wait = attempts.at(-1)?.wait;
  const last = log.get(executionId)?.states.at(-1);
  if (wait === undefined || wait.untilMs !== undefined || last === undefined || isTerminal(last.state))
    return undefined;
  const child = wait.childId === undefined ? undefined : log.get(wait.childId)?.states.at(-1);
  if (child !== undefined && !isTerminal(child.state)) return undefined;
  const sinceMs = Math.max(wait.atMs, child?.seenMs ?? Math.max(...accepted.values()));
  if (end.simulatedMs - sinceMs < DUE_BEFORE_END_MS) return undefined;
  return `it has been waiting for ${wait.childId ?? 'a signal'} since ${Math.round(wait.atMs)} ms`;
});

/**
 * A suspended run is stored as due at exactly the time that it asked for, until a message makes it due immediately.
 *
 * @param aheadMsOf How far the time of the worker with this fencing token may be ahead of the cluster time.
 */
export function sleepsAreExact(aheadMsOf: (token: number) => number = () => 0): ReturnType<typeof ofEachRun> {
  return ofEachRun(({ executionId, attempts }, { log }) => {
    // After a clock correction, the dispatcher moves waiting runs.
    if (clockErrorMs(log) > 2 * CLOCK_SLACK_MS) return undefined;
    const { states = [] } = log.get(executionId) ?? {};
    return firstViolation(attempts, ({ token, wait }) => {
      const running = states.find((one) => one.state === 'RUNNING' && one.token === token);
      if (wait?.untilMs === undefined || running === undefined) return undefined;
      const wrong = states.find(
        ({ state, version, snoozes, notBeforeMs, seenMs }) =>
          state === 'PENDING' &&
          version === running.version + 1 &&
          snoozes !== running.snoozes &&
          notBeforeMs !== wait.untilMs &&
          notBeforeMs > seenMs + log.clockOffsetMs.max + CLOCK_SLACK_MS + aheadMsOf(token),
      );
      return wrong && `it suspended until ${wait.untilMs}, but is due at ${wrong.notBeforeMs}`;
    });
  });
}

/** A parent receives the state in which its child has really ended. */
const childrenReportTheirEnd = ofEachRun(({ attempts }, { log }) =>
  firstViolation(
    attempts.flatMap(({ records }) => records.flatMap(({ child }) => child ?? [])),
    ({ executionId, state }) => {
      const last = log.get(executionId)?.states.at(-1)?.state;
      return last && isTerminal(last) && last !== state
        ? `its child ${executionId} is ${last}, but was reported as ${state}`
        : undefined;
    },
  ),
);

/** The children of a fan-out that share an order key run one after the other. */
const childrenKeepTheirOrder = ofEachRun(({ executionId, attempts }, { log }) => {
  const scopes = [...new Set(attempts.map(({ scope }) => scope))];
  const groups = scopes.flatMap((scope) =>
    scriptOf(executionId, log).map((one, index) => childrenOf(one, index, scope)),
  );
  return firstViolation(groups, (children) => {
    const ordered = children.flatMap((child) => (child.task.orderKey && log.get(child.executionId)) || []);
    const early = ordered.find(({ states }, n) =>
      states.some(
        ({ state, revision }) => state === 'RUNNING' && revision <= (ordered[n - 1]?.states.at(-1)?.revision ?? 0),
      ),
    );
    return early && `its child ${early.executionId} started before the previous one had ended`;
  });
});

/** A cancelled run does not succeed in a later attempt, and does not go on waiting for a child that has not started. */
const cancellationsTakeEffect = ofEachRun(({ executionId, attempts, cancelledMs = Infinity }, { log, end }) => {
  const { wait, startedMs = 0 } = attempts.at(-1) ?? {};
  if (startedMs > cancelledMs && log.get(executionId)?.states.at(-1)?.state === 'SUCCEEDED')
    return 'it started again after its cancellation, and succeeded';
  if (wait?.childId === undefined || !isLongAgo(Math.max(cancelledMs, wait.atMs), end)) return undefined;
  const child = log.get(wait.childId)?.states.at(-1);
  return child?.state === 'PENDING' && child.version === 1
    ? `it was cancelled, but its child ${wait.childId} was not`
    : undefined;
});

/** A retry from the failed step starts with the failed run's results, and with the signals that it had left unread. */
const retriesKeepTheirJournal = ofEachRun(({ executionId, attempts }, { ofTask }) => {
  const first = attempts.find(({ loaded }) => loaded !== undefined);
  const failed = ofTask.find((run) => !isStepRetry(run.executionId) && run.attempts.length > 0);
  if (!isStepRetry(executionId) || first?.loaded === undefined || failed === undefined) return undefined;
  const records = first.records.slice(0, first.loaded.length);
  const missing = recordsToKeep(failed.attempts.at(-1)!.records).findIndex(
    (one, at) => !plainEqual(one, records[at] ?? null),
  );
  if (missing >= 0) return `it does not have record ${missing} of ${failed.executionId}`;
  const known = new Set([...first.loaded.signals, ...records.map(({ signal }) => signal)]);
  const lost = [...failed.accepted.keys()].find((signal) => !known.has(signal));
  return lost && `it does not have signal ${lost} of ${failed.executionId}`;
});

/** At most one run with a `dedupeWhileOpen` key is open. Each task of the workload has only one key. */
const keysHaveOneHolder = ofEachRun(({ executionId }, { log, end, ofTask }) => {
  if (tasksOf(end.setup).get(taskIdOf(executionId))?.dedupeWhileOpen !== true) return undefined;
  const openAt = log.get(executionId)?.states.find(({ state }) => !isTerminal(state))?.revision ?? 0;
  const rival = ofTask.find((other) => {
    const { states = [] } = log.get(other.executionId) ?? {};
    return (
      other.executionId !== executionId &&
      states.length > 0 &&
      states[0]!.revision <= openAt &&
      openAt < states.at(-1)!.revision
    );
  });
  return rival && `it was open at revision ${openAt}, while ${rival.executionId} held its key`;
});

/** A script makes only valid calls. */
const callsAreAccepted = ofEachRun(({ attempts }) => firstViolation(attempts, ({ refusal }) => refusal));

function stepRepeated(): Lookout {
  const started = new Set<string>();
  return watching(
    ['script-step-started'],
    ({ scope, kind, index }) => started.size === started.add(`${scope} ${kind} ${index}`).size,
  );
}

function stepCompensated(): Lookout {
  return watching(['script-appended'], ({ record }) => record.kind === 'undone');
}

export function withDurableProperties({ always, eventually }: Properties): Properties {
  return {
    always: {
      ...always,
      'recorded-results-never-change': recordsNeverChange,
      'recorded-steps-never-run-again': recordedStepsNeverRunAgain,
      'journals-have-one-writer': journalsHaveOneWriter,
      'signals-are-not-lost': signalsAreNotLost,
      'signals-arrive-once': signalsArriveOnce,
      'signals-keep-their-order': signalsKeepTheirOrder,
      'submission-is-one-execution': submissionCreatesOneRun,
      'keys-have-one-holder': keysHaveOneHolder,
      'retries-keep-their-journal': retriesKeepTheirJournal,
      'children-report-their-end': childrenReportTheirEnd,
      'children-keep-their-order': childrenKeepTheirOrder,
      'sleeps-are-exact': sleepsAreExact(),
      'sleeps-never-end-early': sleepsNeverEndEarly,
      'compensations-are-complete': compensationsAreComplete,
      'journal-calls-are-accepted': callsAreAccepted,
    },
    eventually: {
      ...eventually,
      'runs-wake-for-messages': runsWakeForMessages,
      'unread-signals-are-handled': unreadSignalsAreHandled,
      'cancellations-take-effect': cancellationsTakeEffect,
      'nothing-is-left-behind': nothingIsLeftBehind,
    },
    sometimes: {
      'unrecorded-step-repeated': stepRepeated,
      'durable-step-compensated': stepCompensated,
      'retried-from-failed-step': () => watching(['script-loaded'], ({ scope }) => isStepRetry(scope)),
      'unread-signal-resubmitted': () =>
        watching(['task-accepted'], ({ submissionId }) => submissionId.startsWith('signal-')),
    },
  };
}
