import { orUndefined } from '../../runtime/assert.js';
import { packedText, plainEqual } from '../../protocols/store/index.js';
import type { Plain, PlainObject } from '../../runtime/schema/data.js';
import type { Executor, TaskDefinition } from '../model/task.js';
import type { Attempt, RunRecord } from '../model/run/records.js';
import { storedValue } from '../model/values/value-types.js';
import { formOf, functionCall, inputOf } from '../model/values/opaque.js';

/*
 * Packs a run into a short JSON array. The array omits field names, common values and the id (which is in the key).
 * This is a stored format, so it must not change even if task defaults do. New optional fields need no change here,
 * because they are stored by name.
 *
 * A second and a third line may hold the JSON text of an opaque input and result. The array
 * then has null in their place. This saves escaping them.
 */

const USUAL_TASK: PlainObject = Object.freeze({
  description: '',
  retry: Object.freeze({ maxAttempts: 5, initialMs: 500, maxMs: 30_000, multiplier: 2, jitterPercent: 20 }),
  timeoutMs: 60_000,
  leaseMs: 3_000,
  dedupeKey: '',
  simulate: Object.freeze({ minDurationMs: 50, maxDurationMs: 500, exitCode: 0, failFirst: 0, effect: true }),
});
const USUAL_RUN: PlainObject = Object.freeze({ generation: 0, nominalMs: 0 });
const NO_FIELDS: PlainObject = Object.freeze({});

function isTaskColumn(name: string): boolean {
  return name === 'id' || name === 'schedule' || name === 'executor';
}

function isRunColumn(name: string): boolean {
  const isTime = name === 'createdMs' || name === 'notBeforeMs' || name === 'finishedMs';
  const isOfAttempts = name === 'attempt' || name === 'claim' || name === 'history' || name === 'result';
  return isTime || isOfAttempts || name === 'executionId' || name === 'task' || name === 'state';
}

function isAttemptColumn(name: string): boolean {
  const isTime = name === 'startedMs' || name === 'endedMs';
  return isTime || name === 'attempt' || name === 'worker' || name === 'outcome' || name === 'detail';
}

/** `schedule` is null for "now", and a number for a delay. */
type TaskRow = [
  id: string,
  schedule: null | number | PlainObject,
  executor: [name: string, input: Plain, inputTypes?: Plain] | PlainObject,
  unusual: PlainObject | null,
];
type ClaimRow = [worker: string, session: string, leaseId: string, claimedMs: number, dispatcherToken: number | null];
type AttemptRow = [
  attempt: number,
  worker: string,
  startedMs: number,
  endedMs: number,
  outcome: string,
  detail: string,
  /** The optional fields of `Attempt`, by name. Omitted if there are none. */
  extra?: PlainObject,
];
/** A packed run. Times other than `createdMs` are stored relative to it, which makes them shorter. */
type Row = [
  task: TaskRow,
  state: string,
  createdMs: number,
  notBeforeMs: number,
  attempt: number,
  claim: ClaimRow | null,
  history: AttemptRow[],
  result: Plain,
  finishedMs: number | null,
  unusual: PlainObject | null,
  writes: number,
  position: number,
];

const RESULT_COLUMN = 7;

/** The maximum length of a packed run. Even at three bytes per character, it fits the store's value size limit. */
const LENGTH_MAX = 320 * 1024;

/** Packs a run, or returns undefined if it has binary data or is too long. See `Placed` for `writes` and `position`. */
export function packRun(run: RunRecord, writes = 0, position = 0): string | undefined {
  const { claim, createdMs, finishedMs } = run;
  const input = inputOf(run.task);
  const inputText = rawTextOf(input?.value, input?.types);
  const resultText = rawTextOf(run.result, run.resultTypes);
  const task = taskRow(run.task);
  if (inputText !== undefined && Array.isArray(task[2])) task[2][1] = null;
  const row: Row = [
    task,
    run.state,
    createdMs,
    run.notBeforeMs - createdMs,
    run.attempt,
    claim && [claim.worker, claim.session, claim.leaseId, claim.claimedMs - createdMs, claim.dispatcherToken ?? null],
    run.history.map((attempt) => attemptRow(attempt, createdMs)),
    resultText === undefined ? run.result : null,
    finishedMs === 0 ? null : finishedMs - createdMs,
    unusualFields(run, isRunColumn, USUAL_RUN),
    writes,
    position,
  ];
  if ((inputText ?? resultText) === undefined) return packedText(row, LENGTH_MAX);
  const tail = `\n${inputText ?? ''}\n${resultText ?? ''}`;
  const head = packedText(row, LENGTH_MAX - tail.length);
  return head && head + tail;
}

function rawTextOf(value: Plain | undefined, types: Plain | undefined): string | undefined {
  return formOf(types) === 'json' && typeof value === 'string' && !value.includes('\n') ? value : undefined;
}

function rowOf(text: string): Row {
  if (!text.includes('\n')) return JSON.parse(text) as Row;
  const [head, input, result] = text.split('\n');
  const row = JSON.parse(head!) as Row;
  const [[, , work]] = row;
  if (input && Array.isArray(work)) work[1] = input;
  if (result) row[RESULT_COLUMN] = result;
  return row;
}

/** Unpacks a string into the shape of `Placed`, without validating it. Undefined if the string is not a packed run. */
export function unpackRun(runId: string, text: string): { readonly execution: unknown } | undefined {
  if (!text.startsWith('[')) return undefined;
  return orUndefined(() => placedOf(runId, rowOf(text)));
}

/** A packed run without its opaque input and result. Use it to search a run without unpacking it. */
export function headOf(text: string): string {
  const end = text.indexOf('\n');
  return end < 0 ? text : text.slice(0, end);
}

const LIMIT = '"limit":';
const KEY = '{"key":"';

/** Checks a packed run without unpacking it. False means that the task definitely has no limit. */
export function mayHaveLimit(text: string): boolean {
  return headOf(text).includes(LIMIT);
}

/** Whether the only limit in a packed run has this key. False if the run's input also contains a `limit` field. */
export function namesOnlyLimit(text: string, key: string): boolean {
  const at = headOf(text).indexOf(LIMIT);
  const keyAt = at + LIMIT.length + KEY.length;
  const isThatKey = text.startsWith(KEY, at + LIMIT.length) && text.startsWith(key, keyAt);
  return at >= 0 && isThatKey && text[keyAt + key.length] === '"' && !headOf(text).includes(LIMIT, keyAt);
}

/** Checks a packed run without unpacking it. False means that it has no circuit breaker and no retry budget. */
export function mayHaveBreakerOrBudget(text: string): boolean {
  return /"(?:breaker|retryBudget)":/.test(headOf(text));
}

/** Checks a packed run without unpacking it. False means that it has no priority and no fairness key. */
export function mayHavePriorityOrFairness(text: string): boolean {
  return /"(?:priority|fairnessKey)":/.test(headOf(text));
}

function taskRow(task: TaskDefinition): TaskRow {
  const { id, schedule, executor } = task;
  return [
    id,
    schedule.kind === 'now' ? null : schedule.kind === 'delay' ? schedule.delayMs : schedule,
    executor.kind === 'function' ? functionRow(executor) : executor,
    unusualFields(task, isTaskColumn, USUAL_TASK),
  ];
}

function functionRow({ name, input, inputTypes }: Extract<Executor, { kind: 'function' }>): TaskRow[2] {
  return inputTypes === undefined ? [name, input] : [name, input, inputTypes];
}

function attemptRow(ended: Attempt, createdMs: number): AttemptRow {
  const { attempt, worker, startedMs, endedMs, outcome, detail } = ended;
  const row: AttemptRow = [attempt, worker, startedMs - createdMs, endedMs - createdMs, outcome, detail];
  const extra = unusualFields(ended, isAttemptColumn, NO_FIELDS);
  if (extra !== null) row[6] = extra;
  return row;
}

function unusualFields(
  record: PlainObject,
  isColumn: (name: string) => boolean,
  usual: PlainObject,
): PlainObject | null {
  let unusual: Record<string, Plain> | null = null;
  for (const name in record) {
    if (isColumn(name)) continue;
    const value = record[name]!;
    const expected = usual[name];
    if (expected === undefined || !plainEqual(value, expected)) (unusual ??= {})[name] = value;
  }
  return unusual;
}

function placedOf(executionId: string, row: Row): { execution: unknown; writes: number; position: number } {
  const [task, state, createdMs, notBeforeMs, attempt, claim, history, result, finishedMs, unusual, writes, position] =
    row;
  const run = {
    executionId,
    task: taskOf(task),
    generation: USUAL_RUN.generation,
    nominalMs: USUAL_RUN.nominalMs,
    createdMs,
    notBeforeMs: createdMs + notBeforeMs,
    state,
    attempt,
    claim: claim && claimOfRow(claim, createdMs),
    history: history.map((ended) => attemptOf(ended, createdMs)),
    result,
    finishedMs: finishedMs === null ? 0 : createdMs + finishedMs,
  };
  return { execution: Object.assign(run, unusual), writes, position };
}

function taskOf([id, when, work, unusual]: TaskRow): unknown {
  const { description, retry, timeoutMs, leaseMs, dedupeKey, simulate } = USUAL_TASK;
  const schedule = typeof when === 'number' ? { kind: 'delay', delayMs: when } : (when ?? { kind: 'now' });
  const executor = Array.isArray(work) ? functionCall(work[0], storedValue(work[1], work[2])) : work;
  return Object.assign(
    { id, description, schedule, executor, retry, timeoutMs, leaseMs, dedupeKey, simulate },
    unusual,
  );
}

function claimOfRow([worker, session, leaseId, sinceMs, dispatcherToken]: ClaimRow, createdMs: number): unknown {
  const claimedMs = createdMs + sinceMs;
  if (dispatcherToken === null) return { worker, session, leaseId, claimedMs };
  return { worker, session, leaseId, claimedMs, dispatcherToken };
}

function attemptOf(row: AttemptRow, createdMs: number): unknown {
  const [attempt, worker, startedMs, endedMs, outcome, detail, extra] = row;
  const ended = { attempt, worker, startedMs: createdMs + startedMs, endedMs: createdMs + endedMs, outcome, detail };
  return Object.assign(ended, extra);
}
