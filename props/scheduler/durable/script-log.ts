import { getOrInsert } from '../../../runtime/collections/lists.js';
import { observationReader, type ObservedRecord } from '../../../runtime/actor/observation.js';
import type { SchedulerObservation } from '../../../scheduler/index.js';
import { taskIdOf, withExpandedInput } from '../../../scheduler/model/index.js';
import type { EndOfRun, Monitor, Observer, Setup, Shared } from '../../../sim/index.js';
import { RunLog } from '../run-log.js';
import type { MessageObservation } from './client.js';
import type { Instruction, ScriptRecord } from './script.js';
import type { ScriptObservation } from './scripted-executor.js';
import { withExemptions, type Excuses } from '../../exemptions.js';
import { firstViolation } from '../../watching.js';

const read = observationReader<ScriptObservation | MessageObservation | SchedulerObservation>();

/** What one attempt saw and did. */
export interface ScriptedAttempt {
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

export interface ScriptedRun {
  readonly executionId: string;
  /** Sorted by fencing token. */
  readonly attempts: ScriptedAttempt[];
  /** When each signal was first confirmed. */
  readonly accepted: Map<string, number>;
  /** When a signal or a cancellation was first sent. */
  messagedMs: number;
  /** When a cancellation was first confirmed. */
  cancelledMs?: number;
  isReportedUnread?: boolean;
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
  'cancellation-accepted',
  'signals-unread',
] as const);

class ScriptLog implements Observer {
  readonly watches = TYPES;
  readonly runs = new Map<string, ScriptedRun>();
  readonly sentMs = new Map<string, number>();

  observe(record: ObservedRecord): void {
    const fact = read(record, ...TYPES);
    if (fact === undefined) return;
    const { executionId } = fact;
    const atMs = record.atUs / 1000;
    const run = getOrInsert(this.runs, executionId, () => ({
      executionId,
      attempts: [],
      accepted: new Map(),
      messagedMs: Infinity,
    }));
    if (fact.type === 'message-sent') {
      run.messagedMs = Math.min(run.messagedMs, atMs);
      if (fact.signal !== undefined && !this.sentMs.has(fact.signal)) this.sentMs.set(fact.signal, atMs);
    } else if (fact.type === 'cancellation-accepted') run.cancelledMs ??= atMs;
    else if (fact.type === 'signals-unread') run.isReportedUnread = true;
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
  readonly excuses: Excuses;
  /** All runs of this run's task, such as its retry and the other holders of its key. */
  readonly ofTask: readonly ScriptedRun[];
  /** When each signal was first sent. */
  readonly sentMs: ReadonlyMap<string, number>;
}

export function ofEachRun(check: (run: ScriptedRun, evidence: Evidence) => string | undefined) {
  return (_setup: Setup, shared: Shared): Monitor => {
    const [log, { runs, sentMs }] = [shared.the(RunLog), shared.the(ScriptLog)];
    return withExemptions((excuses) => ({
      end: (end) =>
        firstViolation(runs.values(), (run) => {
          const ofTask = [...runs.values()].filter(
            ({ executionId }) => taskIdOf(executionId) === taskIdOf(run.executionId),
          );
          if (
            excuses(
              'reused id',
              ofTask.some(({ executionId }) => log.wasReused(executionId)),
            )
          )
            return undefined;
          const violation = check(run, { log, end, ofTask, sentMs, excuses });
          return violation && `${run.executionId}: ${violation}`;
        }),
    }));
  };
}

/** The run's script. It is empty if no attempt has started. */
export function scriptOf(runId: string, log: RunLog): readonly Instruction[] {
  const { works = [], snoozes = [] } = log.get(runId) ?? {};
  const executor = [...works, ...snoozes].map(({ input }) => withExpandedInput(input).executor)[0];
  return executor?.kind === 'function' ? (executor.input as readonly Instruction[]) : [];
}

/** A healthy cluster has reacted to a stored change after this long. */
const REACTION_MS = 10_000;

/** Whether the cluster has had the time to react to an event. */
export function isLongAgo(atMs: number, { simulatedMs }: EndOfRun): boolean {
  return simulatedMs - atMs > REACTION_MS;
}
