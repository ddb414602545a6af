import { getOrInsert } from '../../runtime/collections/lists.js';
import { plainEqual } from '../../protocols/store/index.js';
import type { ObservedRecord } from '../../runtime/actor/observation.js';
import type { TaskDefinition } from '../../scheduler/index.js';
import { factOf } from '../scheduler/index.js';
import { findUnrecordedPast, type IncarnationHistory } from './incarnation-history.js';

const NEED_ALL_RUNS = Object.freeze([
  'overlaps-skipped',
  'ticks-make-executions',
  'steps-come-in-order',
  'sagas-end-whole',
]);
/**
 * These properties can be checked only if every node was recorded from its first start. Otherwise an event from before
 * the recording, such as a vote, would be reported as missing.
 */
const NEED_THE_PAST = Object.freeze([
  'logs-are-as-told',
  'terms-begin-with-candidates',
  'received-votes-are-durable',
  'committed-is-on-majority',
  ...NEED_ALL_RUNS,
]);
/**
 * Each node has an auditor actor that watches the store. It logs every change to a run or a schedule tick. An auditor
 * pauses if the store grows too large. The properties in this list would then report false violations.
 */
const NEED_THE_AUDITORS = Object.freeze([
  ...NEED_ALL_RUNS,
  'ticks-fall-to-one-edition',
  'elements-keep-their-number',
  'limits-kept',
  'more-urgent-first',
  'accepted-tasks-end',
  'executions-end',
  'ticks-go-on',
  'schedules-keep-up',
  'steps-end-with-their-run',
]);
const NEED_A_SINK = Object.freeze(['effect-at-most-once', 'effect-tokens-rise']);
const NEED_THE_SIMULATOR = Object.freeze([
  'follows-model',
  'submissions-end',
  'ended-schedules-rest',
  'history-keeps-to-its-bounds',
]);

/**
 * For each property that cannot be checked against these recordings, returns the reason. Such a property would either
 * report a false violation or pass vacuously.
 */
export function findUncheckable(
  histories: readonly IncarnationHistory[],
  records: readonly ObservedRecord[],
): ReadonlyMap<string, string> {
  const reasons = new Map<string, string>();
  const leaveOut = (properties: readonly string[], reason: string): void => {
    for (const property of properties) reasons.set(property, reason);
  };
  leaveOut(NEED_THE_SIMULATOR, 'they need observations that only a simulation provides');
  const unrecorded = findUnrecordedPast(histories);
  if (unrecorded !== undefined) leaveOut(NEED_THE_PAST, unrecorded);
  if (!records.some((record) => factOf(record, 'effect-applied')))
    leaveOut(NEED_A_SINK, 'no sink recorded any effects');
  if (records.some((record) => factOf(record, 'audit-paused')))
    leaveOut(NEED_THE_AUDITORS, 'the store had more records than the auditors copy');
  if (histories.some(({ requests }) => requests.some(({ request }) => request.type === 'backfill-schedule'))) {
    leaveOut(['ticks-fall-to-one-edition'], 'a backfill repeated some ticks');
  }
  return reasons;
}

/**
 * Returns the submitted tasks whose definitions never changed. The properties assume one definition per task id, and do
 * not support schedules that are paused, removed or triggered manually.
 */
export function steadyTasksOf(histories: readonly IncarnationHistory[]): readonly TaskDefinition[] {
  const tasks = new Map<string, TaskDefinition>();
  const changed = new Set<string>();
  for (const { request } of histories.flatMap(({ requests }) => requests)) {
    if ('taskId' in request) changed.add(request.taskId);
    const task = request.type === 'submit' || request.type === 'retry-run' ? request.task : undefined;
    if (task === undefined) continue;
    const first = getOrInsert(tasks, task.id, () => task);
    // Check whether this submission redefines the task. A different dedupe key does not count, and neither does a
    // different executor (which holds the input), except in a workflow.
    const { executor } = first.executor.kind === 'workflow' ? task : first;
    if (!plainEqual(first, { ...task, executor, dedupeKey: first.dedupeKey })) changed.add(task.id);
  }
  return [...tasks.values()].filter(({ id }) => !changed.has(id));
}
