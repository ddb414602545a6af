import { plainEqual } from '../../protocols/store/index.js';
import type { Plain } from '../../runtime/data.js';
import type { Comparison, Condition } from '../definitions/condition.js';
import { answerIn, isObject, type Answer } from './answers.js';
import type { Told } from './steps.js';

/** Whether a condition holds, or why that cannot be decided: to guess would skip or run a step without a word. */
export function judgeCondition({ needs, of }: Condition, told: Told): boolean | string {
  const verdicts = of.map((comparison) => compare(comparison, told));
  const deciding = needs === 'any';
  if (verdicts.includes(deciding)) return deciding;
  return verdicts.find((verdict) => typeof verdict === 'string') ?? !deciding;
}

function compare({ step, path, operator, value }: Comparison, told: Told): boolean | string {
  const end = told.get(step);
  const found = end?.state === 'SUCCEEDED' ? answerAt(end.result, path) : undefined;
  if (typeof found === 'string') return `${step} ${found}`;
  switch (operator) {
    case 'exists':
      return (found !== undefined && found.value !== null && found.text !== '') === value;
    case 'equals':
      return isEqual(found, value);
    case 'notEquals':
      return !isEqual(found, value);
    case 'in':
      return Array.isArray(value) && value.some((one: Plain) => isEqual(found, one));
    case 'contains':
      return found !== undefined && contains(found, value);
    case 'above':
    case 'below':
      if (found === undefined) return false;
      if (typeof found.value !== 'number') return `${step} answered no number${path === '' ? '' : ` at ${path}`}`;
      return operator === 'above' ? found.value > Number(value) : found.value < Number(value);
  }
}

/** A path leads through the results of sub-workflows and of elements as through any data. */
function answerAt(result: Plain, path: string): Answer | string | undefined {
  let found = answerIn(result);
  for (const name of path === '' ? [] : path.split('.')) {
    if (typeof found === 'string') break;
    const { value } = found;
    const hasPart = (isObject(value) || Array.isArray(value)) && Object.hasOwn(value, name);
    if (!hasPart) return undefined;
    found = answerIn((value as Readonly<Record<string, Plain>>)[name] ?? null);
  }
  return found;
}

/** A command that wrote 3 has answered both the number and the text. */
function isEqual(found: Answer | undefined, value: Plain): boolean {
  return found !== undefined && (found.text === value || plainEqual(found.value, value));
}

function contains({ value, text }: Answer, part: Plain): boolean {
  if (Array.isArray(value)) {
    return value.map(answerIn).some((element) => typeof element !== 'string' && isEqual(element, part));
  }
  const whole = text ?? value;
  return typeof whole === 'string' && typeof part === 'string' && whole.includes(part);
}
