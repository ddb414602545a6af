import { isPlain, type Plain } from '../../../runtime/schema/data.js';
import { LIMITS } from '../../model/limits.js';
import type { Step } from '../../model/task.js';
import { stepRunId } from '../../model/run/ids.js';
import { answerAt, answerIn, isObject, outputIn, parseOutput } from '../step-results.js';
import { withElementOutcome, type Scope } from '../scope.js';
import type { StepRun, StepOutcomes } from '../../model/workflow/steps.js';
import { allSteps } from '../../model/workflow/sub-workflows.js';
import { typesAt, whyNotKept } from '../../model/values/value-types.js';

/** Returns a function that gives the scope (inputs and route) of a step's element by index. */
export function scopesOfElements(ofStep: Scope, definition: Step, step: StepRun): (index: number) => Scope {
  const { run, route } = ofStep;
  const values = elementsOf(definition, ofStep.outcomes);
  const { step: source = '', path = '' } = definition.forEach ?? {};
  const types = typesAt(ofStep.outcomes.get(source)?.resultTypes, ...(path === '' ? [] : path.split('.')));
  const outcomes = withoutUnreadList(ofStep.outcomes, source, definition);
  return (index) => {
    const scope = { ...ofStep, outcomes, id: stepRunId(ofStep.id, String(index + 1)) };
    const node = step.elements?.[index]?.node;
    if (node !== undefined) {
      // Drop the shard from a broadcast's route. Only one worker owns a shard at a time, so the others could not start.
      const { shard: _shard, ...others } = route ?? {};
      return { ...scope, route: { ...others, node } };
    }
    if (definition.shards !== undefined) {
      // Leave the run id and the step out of the key. A shard then goes to the same worker in every run, and that
      // worker already has its data.
      const key = `${route?.shard ?? run.task.id}:${index}`;
      return { ...scope, shard: { index, count: definition.shards.count }, route: { ...route, shard: key } };
    }
    const element = typeof values === 'string' ? null : (values[index] ?? null);
    const elementTypes = typesAt(types, index);
    const ofElement = { ...scope, element, elementTypes };
    if (definition.executor.kind !== 'workflow') return ofElement;
    return {
      ...ofElement,
      outcomes: withElementOutcome(outcomes, step.planned?.use ?? step.id, element, elementTypes),
    };
  };
}

/**
 * The library's `each` and `eachWorkflow` give a handler only its element. A copy of the list in each element's run
 * would make the stored bytes quadratic. Any other work may read the list.
 */
function withoutUnreadList(outcomes: StepOutcomes, source: string, definition: Step): StepOutcomes {
  const list = outcomes.get(source);
  if (list === undefined || !allSteps([definition]).every(isFromLibrary)) return outcomes;
  const result = { notKept: 'an element does not get the whole list' };
  return new Map(outcomes).set(source, { state: list.state, result, reason: list.reason });
}

/** The library names the function of a step `workflow+step`. */
function isFromLibrary({ id, executor }: Step): boolean {
  return executor.kind === 'workflow' || (executor.kind === 'function' && executor.name.endsWith(`+${id}`));
}

/** Returns the list that a `forEach` step iterates over, or an error message. */
export function elementsOf({ forEach }: Step, outcomes: StepOutcomes): readonly Plain[] | string {
  if (forEach === undefined || forEach.step === '') return forEach?.list ?? [];
  const { path = '' } = forEach;
  const result = outcomes.get(forEach.step)?.result ?? null;
  const found = path === '' ? listIn(result) : listAt(result, path);
  if (typeof found === 'string') return `${forEach.step} ${found}`;
  if (found.length <= LIMITS.elements) return found;
  return `${forEach.step} returned ${found.length} elements; at most ${LIMITS.elements} are allowed`;
}

/**
 * An array is used as it is. The output of a command or an HTTP request is parsed as a JSON array, or else split into
 * lines.
 */
function listIn(result: Plain): readonly Plain[] | string {
  if (Array.isArray(result)) return result as readonly Plain[];
  const notKept = whyNotKept(result);
  if (notKept !== undefined) return `has no list to pass on: ${notKept}`;
  const answer = answerIn(result);
  if (typeof answer === 'string') return answer;
  if (Array.isArray(answer.value)) return withinDepth(answer.value as readonly Plain[]);
  // A single object on one line is treated as JSON Lines output with one element.
  if (isObject(answer.value) && answer.text?.includes('\n') === true) {
    return 'wrote a JSON object instead of a list; set "path" to the list inside it';
  }
  const text = outputIn(result) ?? result;
  if (typeof text !== 'string') return 'returned no list; return an array, or write one line per element';
  const elements = elementsWritten(text);
  return typeof elements === 'string' ? elements : withinDepth(elements);
}

function listAt(result: Plain, path: string): readonly Plain[] | string {
  const answer = answerAt(result, path);
  if (typeof answer === 'string') return answer;
  if (answer === undefined) {
    const whole = answerIn(result);
    const isText = typeof whole !== 'string' && typeof whole.value === 'string';
    return isText ? `did not return JSON, so there is nothing at ${path}` : `returned nothing at ${path}`;
  }
  return Array.isArray(answer.value) ? withinDepth(answer.value as readonly Plain[]) : `returned no list at ${path}`;
}

/** Checks the nesting depth of a list that was parsed from a step's output. */
function withinDepth(list: readonly Plain[]): readonly Plain[] | string {
  if (isPlain(list, LIMITS.inputDepth + 1)) return list;
  return `wrote an element nested more than ${LIMITS.inputDepth} levels deep; flatten it`;
}

/**
 * UTF-8 decoding replaces invalid bytes with this character. Two different names could then decode to the same string.
 */
const REPLACEMENT_CHARACTER = '\uFFFD';
const JSON_AND_MORE =
  'wrote invalid JSON or mixed JSON with other output; write one array or one object per line, and send everything else to standard error';
/** UTF-16 has a NUL byte next to each ASCII character, and therefore around each line break. */
const UTF_16 = /^\0|\0\r?\n\0/;

/**
 * Splits output that is not a single JSON value into elements. It splits at NUL bytes, as written by `find -print0`, or
 * else into lines. Lines that are JSON objects are parsed. For ambiguous output, returns an error message to append to
 * the step's name.
 */
export function elementsWritten(text: string): readonly Plain[] | string {
  if (text.includes(REPLACEMENT_CHARACTER) || UTF_16.test(text))
    return 'wrote output that is not valid UTF-8; convert it, for example with iconv';
  if (text.includes('\0')) return text.split('\0').filter((part) => part.trim() !== '');
  const lines = text.split(/\r?\n/).filter((line) => line !== '');
  const data: Plain[] = [];
  for (const line of lines.filter((one) => /^\s*[[{]/.test(one))) {
    const answer = parseOutput(line);
    if (typeof answer === 'string') return answer;
    if (/^[[{\s]+$/.test(line)) return JSON_AND_MORE;
    // An array on a single line would be the whole list. Here there are other lines too, so the output is ambiguous.
    if (Array.isArray(answer.value)) return JSON_AND_MORE;
    if (isObject(answer.value)) data.push(answer.value);
  }
  if (data.length === 0) return lines;
  return data.length === lines.length ? data : JSON_AND_MORE;
}
