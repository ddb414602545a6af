import { plainEqual } from '../../../protocols/store/index.js';
import { observationReader, type ObservedRecord } from '../../../runtime/actor/observation.js';
import { DURABLE_LIMITS } from '../../../scheduler/durable/index.js';
import { isTerminal } from '../../../scheduler/index.js';
import type { EndOfRun, Lookout, Monitor, Observer, Properties, Setup, Shared } from '../../../sim/index.js';
import { watching } from '../../watching.js';
import { DUE_BEFORE_END_MS } from '../progress.js';
import { clockErrorMs, firstViolation, RunLog } from '../run-log.js';
import { stepsToUndo, type Instruction, type ScriptRecord } from './script.js';
import type { ScriptObservation } from './scripted-executor.js';
import type { MessageObservation } from './workload.js';

const read = observationReader<ScriptObservation | MessageObservation>();

/** What one attempt saw and did. */
interface ScriptedAttempt {
  readonly token: number;
  readonly scope: string;
  readonly startedMs: number;
  /** The records that the attempt read, followed by those that it was told it had appended. */
  records: ScriptRecord[];
  loaded?: { readonly length: number; readonly signals: readonly string[] };
  readonly steps: Pick<ScriptRecord, 'kind' | 'index'>[];
  /** Why a call was refused as invalid. */
  refusal?: string;
  wait?: { readonly atMs: number; readonly untilMs?: number; readonly childId?: string };
}

interface ScriptedRun {
  readonly executionId: string;
  /** Sorted by fencing token. */
  readonly attempts: ScriptedAttempt[];
  /** When each signal was first confirmed. */
  readonly accepted: Map<string, number>;
  /** When a signal or a cancellation was first sent. */
  messagedMs: number;
}

const TYPES = Object.freeze([
  'script-started',
  'script-loaded',
  'script-step-started',
  'script-appended',
  'script-suspended',
  'script-refused',
  'message-sent',
  'signal-accepted',
] as const);

class ScriptLog implements Observer {
  readonly watches = TYPES;
  readonly runs = new Map<string, ScriptedRun>();

  observe(record: ObservedRecord): void {
    const fact = read(record, ...TYPES);
    if (fact === undefined) return;
    const { executionId } = fact;
    const atMs = record.atUs / 1000;
    const run: ScriptedRun = this.runs.get(executionId) ?? {
      executionId,
      attempts: [],
      accepted: new Map(),
      messagedMs: Infinity,
    };
    this.runs.set(executionId, run);
    if (fact.type === 'message-sent') run.messagedMs = Math.min(run.messagedMs, atMs);
    else if (fact.type === 'signal-accepted') run.accepted.set(fact.signal, run.accepted.get(fact.signal) ?? atMs);
    else if (fact.type === 'script-started') {
      run.attempts.push({ token: fact.token, scope: fact.scope, startedMs: atMs, records: [], steps: [] });
      run.attempts.sort((left, right) => left.token - right.token);
    } else {
      const attempt = run.attempts.findLast(({ token }) => token === fact.token)!;
      if (fact.type === 'script-loaded') {
        attempt.records = [...fact.records];
        attempt.loaded = { length: fact.records.length, signals: fact.signals };
      } else if (fact.type === 'script-appended') attempt.records[fact.at] = fact.record;
      else if (fact.type === 'script-step-started') attempt.steps.push(fact);
      else if (fact.type === 'script-suspended') attempt.wait = { ...fact, atMs };
      else if (fact.code === 'invalid') attempt.refusal = fact.message;
    }
  }
}

interface Evidence {
  readonly log: RunLog;
  readonly end: EndOfRun;
}

function ofEachRun(check: (run: ScriptedRun, evidence: Evidence) => string | undefined) {
  return (_setup: Setup, shared: Shared): Monitor => {
    const [log, { runs }] = [shared.the(RunLog), shared.the(ScriptLog)];
    return {
      end: (end) =>
        firstViolation(runs.values(), (run) => {
          const violation = log.wasReused(run.executionId) ? undefined : check(run, { log, end });
          return violation && `${run.executionId}: ${violation}`;
        }),
    };
  };
}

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

/** Lists the signal in each distinct record. */
function receivedSignals({ attempts }: ScriptedRun): readonly string[] {
  const received = attempts.flatMap(({ scope, records }) =>
    records.flatMap(({ signal }, at) => (signal === undefined ? [] : [[`${scope} ${at}`, signal] as const])),
  );
  return [...new Map(received).values()];
}

/** A confirmed signal is in a journal, or in the inbox of every attempt that starts later. */
const signalsAreNotLost = ofEachRun((run) => {
  const received = receivedSignals(run);
  return firstViolation(run.accepted, ([signal, acceptedMs]) => {
    const blind = run.attempts.find(
      ({ startedMs, loaded }) => startedMs > acceptedMs && loaded?.signals.includes(signal) === false,
    );
    // Until the last attempt has read the journal, the signal may be in a record that no attempt knows.
    if (blind === undefined || received.includes(signal) || run.attempts.at(-1)!.loaded === undefined) return undefined;
    return `signal ${signal} was confirmed at ${Math.round(acceptedMs)} ms, but token ${blind.token} did not find it`;
  });
});

const signalsArriveOnce = ofEachRun((run, { log }) => {
  // A clock that jumps this far makes the record of a signal expire while the client is still retrying.
  if (clockErrorMs(log) > DURABLE_LIMITS.signalRetryMs) return undefined;
  const lists = [
    receivedSignals(run),
    ...run.attempts.map(({ loaded, records }) => [
      ...records.slice(0, loaded?.length).flatMap(({ signal }) => signal ?? []),
      ...(loaded?.signals ?? []),
    ]),
  ];
  const twice = lists.flatMap((list) => list.filter((signal, at) => list.indexOf(signal) !== at))[0];
  return twice && `signal ${twice} was delivered twice`;
});

/** A run that has had no message does not start again before the time until which it suspended. */
const sleepsNeverEndEarly = ofEachRun(({ executionId, attempts, messagedMs }, { log }) => {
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
  const { states = [], works = [], snoozes = [] } = log.get(executionId) ?? {};
  const state = states.at(-1)?.state;
  const executor = [...works, ...snoozes][0]?.input.executor;
  const last = attempts.findLast(({ loaded }) => loaded !== undefined);
  if ((state !== 'FAILED' && state !== 'CANCELLED') || executor?.kind !== 'function' || last === undefined)
    return undefined;
  const left = stepsToUndo({ script: executor.input as readonly Instruction[], records: last.records });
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
      'sleeps-never-end-early': sleepsNeverEndEarly,
      'compensations-are-complete': compensationsAreComplete,
      'journal-calls-are-accepted': callsAreAccepted,
    },
    eventually: { ...eventually, 'runs-wake-for-messages': runsWakeForMessages },
    sometimes: {
      'unrecorded-step-repeated': stepRepeated,
      'durable-step-compensated': stepCompensated,
    },
  };
}
