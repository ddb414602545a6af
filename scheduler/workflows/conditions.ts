import { plainEqual } from '../../protocols/store/index.js';
import type { Plain } from '../../runtime/schema/data.js';
import { nearestNumberTo } from '../../runtime/parsing/decimal.js';
import type { Comparison, Condition } from '../model/workflow/condition.js';
import { answerAt, answerIn, isObject, type Answer } from './step-results.js';
import type { StepOutcomes } from '../model/workflow/steps.js';

/**
 * Evaluates a step's condition. Returns an error message if it cannot be evaluated, because a guess would silently skip
 * or run the step.
 */
export function evaluateCondition({ needs, of }: Condition, outcomes: StepOutcomes): boolean | string {
  const verdicts = of.map((comparison) => compare(comparison, outcomes));
  const deciding = needs === 'any';
  if (verdicts.includes(deciding)) return deciding;
  return verdicts.find((verdict) => typeof verdict === 'string') ?? !deciding;
}

function compare({ step, path, operator, value }: Comparison, outcomes: StepOutcomes): boolean | string {
  const end = outcomes.get(step);
  const found = end?.state === 'SUCCEEDED' ? answerAt(end.result, path) : undefined;
  if (typeof found === 'string') return `${step} ${found}`;
  // The path may be misspelt.
  if (found === undefined && end?.state === 'SUCCEEDED' && operator !== 'exists')
    return `${step} returned nothing at ${path}; if that field is optional, also test it with "exists"`;
  switch (operator) {
    case 'exists':
      return (found !== undefined && found.value !== null && found.text !== '') === value;
    case 'equals':
      return isEqual(found, value);
    case 'notEquals':
      return !isEqual(found, value);
    case 'in':
      return Array.isArray(value) && value.some((one: Plain) => isEqual(found, one));
    case 'contains': {
      const verdict = found !== undefined && contains(found, value);
      return typeof verdict === 'string' ? `${step} ${verdict}` : verdict;
    }
    case 'above':
    case 'below': {
      if (end?.state !== 'SUCCEEDED') return false;
      const number = typeof found?.value === 'string' ? nearestNumberTo(found.value) : found?.value;
      if (typeof number !== 'number') return `${step} returned no number${path === '' ? '' : ` at ${path}`}`;
      return operator === 'above' ? number > Number(value) : number < Number(value);
    }
  }
}

/** A command's output of 3 equals both the number 3 and the string "3". */
function isEqual(found: Answer | undefined, value: Plain): boolean {
  return found !== undefined && (found.text === value || plainEqual(found.value, value));
}

/** On failure, returns an error message to append to the step's name. */
function contains({ value, text }: Answer, part: Plain): boolean | string {
  if (Array.isArray(value)) {
    const elements = value.map(answerIn);
    const isThere = elements.some((element) => typeof element !== 'string' && isEqual(element, part));
    return isThere || (elements.find((element) => typeof element === 'string') ?? false);
  }
  const whole = text ?? value;
  if (isObject(whole)) return 'returned an object; set "path" to the list or string inside it';
  return typeof whole === 'string' && typeof part === 'string' && whole.includes(part);
}
