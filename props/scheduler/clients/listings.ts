import { plainEqual } from '../../../protocols/store/index.js';
import { isTerminal, type Quota, type SchedulerAnswer, type TickRecorded } from '../../../scheduler/index.js';
import type { ListQuery } from '../../../scheduler/requests/index.js';
import { rootRunIdOf, type RunRecord } from '../../../scheduler/model/index.js';
import type { Monitor, Properties, Setup, Shared } from '../../../sim/index.js';
import { watching, firstViolation } from '../../watching.js';
import { optionsOf } from '../drawn-options.js';
import { ofEachResponse, possibleValues, type Evidence, type Operation } from './operation-log.js';
import { findMisreported, mayBeRemoved } from './responses.js';
import { clockErrorMs, stateBefore, type LoggedRun } from '../run-log.js';
import { tasksOf } from '../workloads/workload.js';

function pagesOf<Type extends SchedulerAnswer['type']>({ answers }: Operation, type: Type) {
  return answers.filter((answer): answer is Extract<SchedulerAnswer, { type: Type }> => answer.type === type);
}

/** A list may omit entries if one of its pages failed or never arrived. Call this once per list. */
function excusesMissingPage({ answers }: Operation, { excuses }: Evidence): boolean {
  const last = answers.at(-1);
  return excuses('missing page', last === undefined || last.type === 'scheduler-failed' || 'next' in last);
}

function isInNamespace(id: string, namespace: string | undefined): boolean {
  return namespace === undefined || id.startsWith(`${namespace}:`);
}

function matches({ task, namespace, workflows }: ListQuery, taskId: string, isWorkflow: boolean): boolean {
  return (task ?? taskId) === taskId && isInNamespace(taskId, namespace) && (workflows !== true || isWorkflow);
}

/**
 * Checks the sort order of a list. RUNNING runs come first, newest first. Waiting runs follow, ordered by due time.
 * Finished runs are listed newest first.
 */
function isOutOfOrder(earlier: RunRecord, later: RunRecord): boolean {
  if (isTerminal(earlier.state)) return earlier.finishedMs < later.finishedMs;
  if (earlier.state !== later.state) return earlier.state === 'PENDING';
  return earlier.state === 'PENDING' ? earlier.notBeforeMs > later.notBeforeMs : earlier.createdMs < later.createdMs;
}

/** A list respects its filter, limit and sort order, including across pages. */
const listsKeepToTheirFilter = ofEachResponse('list', (operation) => {
  const { request } = operation;
  const pages = pagesOf(operation, 'listed');
  const isTooLong = pages.some(({ open, done }) => Math.max(open.length, done.length) > request.limit);
  const hasTwice = pages.some(
    ({ open, done }) =>
      new Set([...open, ...done].map(({ executionId }) => executionId)).size < open.length + done.length,
  );
  if (isTooLong || hasTwice) return isTooLong ? 'exceeds its limit' : 'lists a run twice on one page';
  return firstViolation([pages.flatMap(({ open }) => open), pages.flatMap(({ done }) => done)], (listed) =>
    firstViolation(listed.entries(), ([index, run]) => {
      const { executionId, task, state, createdMs } = run;
      const isWanted =
        matches(request, task.id, task.executor.kind === 'workflow') && (request.state ?? state) === state;
      if (!isWanted || createdMs === 0) return `lists ${executionId}, which is ${state}`;
      const before = listed[index - 1];
      const isRepeated = isTerminal(state) && before?.executionId === executionId;
      return before !== undefined && (isRepeated || isOutOfOrder(before, run))
        ? `lists ${executionId} after ${before.executionId}`
        : undefined;
    }),
  );
});

/** True if the run matched the list's filter for the whole duration of the request. */
function mustBeListed(
  run: LoggedRun,
  { request, askedMs, answeredMs }: Operation<ListQuery>,
  evidence: Evidence,
): boolean {
  const known = stateBefore(run, askedMs);
  if (known === undefined || mayBeRemoved(run, answeredMs, evidence)) return false;
  const isRun = rootRunIdOf(run.executionId) === run.executionId;
  const isWorkflow =
    request.workflows === true && isRun && tasksOf(evidence.setup).get(known.taskId)?.executor.kind === 'workflow';
  if (!matches(request, known.taskId, isWorkflow)) return false;
  return request.state === undefined || (known.state === request.state && known === run.states.at(-1));
}

/** A list shows current states, and includes every run that existed for the whole duration of the request. */
const listsAreComplete = ofEachResponse('list', (operation, evidence) => {
  const { request, askedMs } = operation;
  const pages = pagesOf(operation, 'listed');
  const listed = pages.flatMap(({ open, done }) => [...open, ...done]);
  const misreported = firstViolation(listed, (run) => findMisreported(run, askedMs, evidence));
  // A list without a `state` filter returns at most `limit` unfinished runs, and its later pages contain only finished
  // runs. If that limit was reached, only the runs that had already finished must be listed.
  const isCutShort = request.state === undefined && pages[0]?.open.length === request.limit;
  if (misreported !== undefined || excusesMissingPage(operation, evidence)) return misreported;
  const ids = new Set(listed.map(({ executionId }) => executionId));
  const missing = evidence.runs
    .all()
    .filter((run) => !isCutShort || isTerminal(stateBefore(run, askedMs)?.state ?? 'PENDING'))
    .find((run) => !ids.has(run.executionId) && mustBeListed(run, operation, evidence));
  return missing && `omits ${missing.executionId}`;
});

/**
 * Returns the effect of a request on a task's schedule: whether the schedule exists afterwards, and whether the
 * schedule is paused.
 */
function scheduleAfter(
  taskId: string,
  { request, answers: [answer] }: Operation,
): { exists?: boolean; isPaused?: boolean } {
  if (request.type === 'change-schedule' && request.taskId === taskId) {
    return { isPaused: request.change === 'pause', ...(request.change === 'remove' && { exists: false }) };
  }
  if (request.type !== 'submit' || request.task.id !== taskId || request.keepsSchedule === true) return {};
  // A duplicate submission changes nothing, even if the schedule has since been removed.
  const isRepeated = answer?.type === 'accepted' && answer.isDuplicate && request.submissionId === 'first';
  if (request.task.schedule.kind !== 'cron') return {};
  return isRepeated ? {} : { exists: true };
}

/** The list of schedules reflects all acknowledged commands. */
const schedulesAreListedAsChanged = ofEachResponse('schedules', (operation, evidence) => {
  const { setup, operations } = evidence;
  const { request } = operation;
  const lacksPage = excusesMissingPage(operation, evidence);
  const pages = pagesOf(operation, 'schedules');
  const listed = pages.flatMap(({ schedules }) => schedules);
  const ids = listed.map(({ task }) => task.id);
  if (pages.some(({ schedules }) => schedules.length > request.limit)) return 'exceeds its limit';
  if (!plainEqual(ids, [...new Set(ids)].sort())) return `lists ${ids.join(', ')} in this order`;
  return firstViolation(tasksOf(setup).keys(), (taskId) => {
    const shown = listed.find(({ task }) => task.id === taskId);
    if (!matches({ ...request, workflows: false }, taskId, false)) return shown && `lists ${taskId}`;
    if (shown === undefined) {
      const mayBeAbsent = possibleValues(
        operation,
        operations,
        false,
        (write) => scheduleAfter(taskId, write).exists,
      ).includes(false);
      return mayBeAbsent || lacksPage ? undefined : `omits ${taskId}`;
    }
    const exists = (write: Operation): boolean | undefined => scheduleAfter(taskId, { ...write, answers: [] }).exists;
    if (!possibleValues(operation, operations, false, exists).includes(true))
      return `lists ${taskId}, which was removed`;
    const paused = possibleValues(operation, operations, false, (write) => scheduleAfter(taskId, write).isPaused);
    if (!paused.includes(shown.isPaused)) return `shows ${taskId} with isPaused ${shown.isPaused}`;
    return shown.isPaused && shown.nextMs !== null ? `shows a next tick of ${taskId}, which is paused` : undefined;
  });
});

/** The list of quotas reflects all acknowledged commands. */
const quotasAreListedAsSet = ofEachResponse('quotas', (operation, evidence) => {
  const { operations } = evidence;
  const { namespace: only, after = '' } = operation.request;
  const pages = pagesOf(operation, 'quotas');
  const listed = pages.flatMap(({ quotas }) => quotas);
  const listedUpTo = excusesMissingPage(operation, evidence) ? pages.at(-1)?.next : undefined;
  const namespaces = new Set(
    operations.flatMap(({ request }) => (request.type === 'set-quota' ? [request.namespace] : [])),
  );
  return firstViolation(namespaces, (namespace) => {
    const shown = listed.find((one) => one.namespace === namespace);
    if (only === undefined ? namespace <= after : namespace !== only) return shown && `lists ${namespace}`;
    if (shown === undefined && listedUpTo !== undefined && namespace > listedUpTo) return undefined;
    const possible = possibleValues<Quota>(operation, operations, {}, ({ request }) =>
      request.type === 'set-quota' && request.namespace === namespace ? request.quota : undefined,
    );
    const isRight = possible.some((quota) => plainEqual(quota, shown?.quota ?? {}));
    return isRight ? undefined : `shows the quota of ${namespace} as ${JSON.stringify(shown?.quota)}`;
  });
});

/** For a version without a rollback rule, the list of rollouts reflects all acknowledged commands. */
const rolloutsAreListedAsChanged = ofEachResponse('rollouts', (operation, { operations }) => {
  const [page] = pagesOf(operation, 'rollouts');
  if (page === undefined) return undefined;
  const isRolledBack = page.rollouts.some(({ versions }) => versions.some(({ rolledBack }) => rolledBack !== null));
  const possible = possibleValues(operation, operations, false, ({ request }) =>
    request.type === 'change-version' && request.version === 'v2' ? request.change === 'roll-back' : undefined,
  );
  return possible.includes(isRolledBack) ? undefined : `shows v2 as ${isRolledBack ? 'rolled back' : 'running'}`;
});

/** Recent ticks are listed newest first, and the list includes every tick that is still within the retention period. */
function ticksAreListed(setup: Setup, shared: Shared): Monitor {
  const recorded = new Map<string, TickRecorded & { readonly seenMs: number }>();
  const check = ofEachResponse('ticks', (operation, { runs }) => {
    const { request, askedMs, answeredMs } = operation;
    const ticks = pagesOf(operation, 'ticks').flatMap((page) => page.ticks);
    if (ticks.length > request.limit) return 'exceeds its limit';
    if (ticks.some(({ nominalMs }, index) => nominalMs > (ticks[index - 1]?.nominalMs ?? Infinity)))
      return 'is out of order';
    const oldestMs = ticks.length === request.limit ? ticks.at(-1)!.nominalMs : 0;
    const keptFromMs = answeredMs + runs.clockOffsetMs.max + clockErrorMs(runs) - optionsOf(setup).retentionMs;
    const missing = [...recorded.values()].find(
      ({ taskId, seenMs, nominalMs, outcome }) =>
        taskId === request.taskId &&
        seenMs < askedMs &&
        nominalMs > Math.max(oldestMs, keptFromMs) &&
        !ticks.some((tick) => tick.nominalMs === nominalMs && tick.outcome === outcome),
    );
    return missing && `omits tick ${missing.nominalMs}`;
  });
  return {
    ...check(setup, shared),
    ...watching(['tick-recorded'], (tick, { atUs }) => {
      const key = `${tick.taskId} ${tick.nominalMs} ${tick.generation}`;
      if (!recorded.has(key)) recorded.set(key, { ...tick, seenMs: atUs / 1000 });
      return undefined;
    }),
  };
}

/** Adds properties about list responses. */
export function withListProperties(properties: Properties, isLinearizable: boolean): Properties {
  const always = { ...properties.always, 'lists-keep-to-their-filter': listsKeepToTheirFilter };
  if (!isLinearizable) return { ...properties, always };
  return {
    ...properties,
    always: {
      ...always,
      'schedules-are-listed-as-changed': schedulesAreListedAsChanged,
      'quotas-are-listed-as-set': quotasAreListedAsSet,
      'rollouts-are-listed-as-changed': rolloutsAreListedAsChanged,
      'ticks-are-listed': ticksAreListed,
    },
    // Check completeness only after the cluster has recovered. The check compares each list with the `RunLog`, which
    // may itself be incomplete until then.
    eventually: { ...properties.eventually, 'lists-are-complete': listsAreComplete },
  };
}
