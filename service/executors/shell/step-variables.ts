import { IS_WINDOWS } from '../../../runtime/node/platform.js';
import type { Plain } from '../../../runtime/schema/data.js';
import { variableOf } from '../../../scheduler/definitions/index.js';
import { findNotKept, isUndoId, type RunFailure, type WorkInput } from '../../../scheduler/model/index.js';
import { isObject, LEFT_OUT, outputIn, WROTE_TOO_MUCH } from '../../../scheduler/workflows/index.js';
import { jsonOf } from '../../values/json.js';

/**
 * The environment variables that describe a step's predecessors: the state of each, and its result or failure reason.
 * Strings are passed verbatim and other values as JSON. A truncated result goes in ORRERY_REST_* instead of
 * ORRERY_RESULT_*, so that a command cannot mistake it for the complete result.
 */
export function stepVariables(input: WorkInput): Readonly<Record<string, string>> {
  const { stepsBefore = {}, element, shard, failure } = input;
  if (failure !== undefined) return failureVariables(failure);
  const variables: Record<string, string> = element === undefined ? {} : { ORRERY_ELEMENT: variableValueOf(element) };
  if (shard !== undefined) {
    variables.ORRERY_SHARD_INDEX = String(shard.index);
    variables.ORRERY_SHARD_COUNT = String(shard.count);
  }
  for (const [id, { state, result, reason }] of Object.entries(stepsBefore)) {
    const name = variableOf(id);
    variables[`ORRERY_STATE_${name}`] = state;
    if (state !== 'SUCCEEDED') variables[`ORRERY_REASON_${name}`] = withoutNul(reason);
    else
      variables[`ORRERY_${whyIncomplete(result) === undefined ? 'RESULT' : 'REST'}_${name}`] = variableValueOf(result);
  }
  return variables;
}

/** The environment variables that describe the failure that a notification reports. */
function failureVariables({ runId, endedMs, keepsEffects, ...others }: RunFailure): Record<string, string> {
  const fields = Object.entries({
    ...others,
    run: runId,
    ended_ms: endedMs,
    ...(keepsEffects && { keeps_effects: true }),
  });
  return Object.fromEntries(
    fields.map(([name, value]) => [`ORRERY_FAILURE_${name.toUpperCase()}`, withoutNul(String(value))]),
  );
}

/**
 * Returns an error message if a command uses `$ORRERY_RESULT_*` or `$ORRERY_ELEMENT` and that value was truncated or
 * not stored. Otherwise the command would silently run with missing data. There is no error for `${VAR:-default}`, in a
 * compensation that also uses `$ORRERY_REST_*`, or in a step that follows a failed step.
 */
export function findMissingResult(
  { taskId, stepsBefore = {}, element }: WorkInput,
  source: string,
): string | undefined {
  const ends = Object.entries(stepsBefore);
  const followsFailure = ends.some(([, { state }]) => state !== 'SUCCEEDED' && state !== 'SKIPPED');
  if (isUndoId(taskId) ? source.includes('ORRERY_REST_') : followsFailure) return undefined;
  const named = new Set(source.match(/\bORRERY_(?:RESULT_\w+|ELEMENT)\b(?!:?[-+=])/g));
  const needed = [
    ...(element !== undefined && named.has('ORRERY_ELEMENT')
      ? [['the step that produced its element', element] as const]
      : []),
    ...ends.flatMap(([id, { result }]) =>
      named.has(`ORRERY_RESULT_${variableOf(id)}`) ? [[id, result] as const] : [],
    ),
  ];
  return needed
    .map(([name, result]) => {
      const reason = whyIncomplete(result);
      return reason && `not started: ${name} ${reason}`;
    })
    .find((refusal) => refusal !== undefined);
}

/** Explains why a result is incomplete, as a phrase to append to the step's name. Undefined if it is complete. */
function whyIncomplete(result: Plain): string | undefined {
  const notKept = findNotKept(result);
  if (notKept !== undefined) return `has no stored result: ${notKept}`;
  return isTruncated(result) ? WROTE_TOO_MUCH : undefined;
}

/** Whether the output was truncated, including the nested results of elements and child steps. */
function isTruncated(result: Plain): boolean {
  if (!isObject(result) && !Array.isArray(result)) return false;
  return LEFT_OUT.test(outputIn(result) ?? '') || Object.values<Plain>(result).some(isTruncated);
}

/**
 * Formats a result for an environment variable. For a command or request this is its output. Trailing newlines are
 * removed, as in a shell's `$(…)`.
 */
function variableValueOf(result: Plain): string {
  // A `forEach` step's result is a list of outputs. Pass them one per line.
  if (Array.isArray(result) && result.length > 0 && result.every((one: Plain) => outputIn(one) !== undefined)) {
    return result.map(variableValueOf).join('\n');
  }
  const value = outputIn(result) ?? result;
  if (typeof value !== 'string') return jsonOf(value);
  let end = value.length;
  while (value[end - 1] === '\n') end -= IS_WINDOWS && value[end - 2] === '\r' ? 2 : 1;
  return withoutNul(value.slice(0, end));
}

/** Environment variables cannot contain NUL bytes. */
export function withoutNul(text: string): string {
  return text.replaceAll('\0', '');
}
