import type { Plain } from '../../runtime/schema/data.js';
import type { Ended, JournalRecord, Retrying, Started, StepKind } from './records.js';

/** One step, wait, child or compensation of a durable run. */
export type StepSummary = {
  /** The step id: the name, followed by a count from its second use. */
  readonly name: string;
  readonly kind: StepKind;
  /** `ABANDONED` means that the function stopped while it was still waiting. */
  readonly state: 'WAITING' | 'RETRYING' | 'SUCCEEDED' | 'FAILED' | 'TIMED_OUT' | 'ABANDONED';
  readonly startedMs: number;
  readonly endedMs?: number;
  /** The end of a sleep, the timeout of a `waitFor`, or the time of the next attempt. */
  readonly untilMs?: number;
  readonly attempts?: number;
  /** The stored result, or the payload of a signal. */
  readonly result?: Plain;
  readonly resultTypes?: Plain;
  /** The error of the latest attempt. */
  readonly error?: string;
  readonly childRunId?: string;
};

/** Lists a run's steps in the order of their first records. `records` can be one page of a journal. */
export function describeJournal(records: Iterable<JournalRecord>): StepSummary[] {
  const steps = new Map<string, StepSummary>();
  for (const record of records) {
    if (record.type === 'stopped') {
      for (const [key, { untilMs: _untilMs, ...step }] of steps) {
        if (step.endedMs === undefined) steps.set(key, { ...step, state: 'ABANDONED' });
      }
    } else if (record.type === 'earlier' && record.outcome !== undefined) {
      const summary = summaryAfter(record.outcome, undefined);
      steps.set(`${record.kind} ${record.id}`, { ...summary, ...(record.child && { childRunId: record.child.runId }) });
    } else if ('step' in record) {
      const key = `${record.kind} ${record.step}`;
      steps.set(key, summaryAfter(record, steps.get(key)));
    }
  }
  return [...steps.values()];
}

function summaryAfter(record: Started | Retrying | Ended, before: StepSummary | undefined): StepSummary {
  if (record.type === 'started' && before !== undefined) return before;
  const { step: name, kind, atMs } = record;
  const { startedMs = atMs, attempts, untilMs, value, types, error, runId } = record as Fields;
  const summary = {
    name,
    kind,
    state: stateAfter(record),
    startedMs: before?.startedMs ?? startedMs,
    endedMs: record.type === 'ended' ? atMs : undefined,
    untilMs,
    attempts,
    result: value,
    resultTypes: types,
    error: error && `${error.name}: ${error.message}`,
    childRunId: runId ?? before?.childRunId,
  };
  return Object.fromEntries(Object.entries(summary).filter(([, field]) => field !== undefined)) as StepSummary;
}

type Fields = Partial<Omit<Started, 'type'> & Omit<Ended, 'type'>>;

function stateAfter(record: Started | Retrying | Ended): StepSummary['state'] {
  if (record.type !== 'ended') return record.type === 'started' ? 'WAITING' : 'RETRYING';
  if (record.error !== undefined) return 'FAILED';
  return record.kind === 'signal' && record.value === undefined ? 'TIMED_OUT' : 'SUCCEEDED';
}
