import { isPlain, type Plain, type PlainObject } from '../../runtime/data.js';
import { parseKeepingDigits } from '../../runtime/number-text.js';

/** What a step has answered, as data. Of a command or a request `text` is what it wrote, and `value` its JSON, if it is any. */
export interface Answer {
  readonly value: Plain;
  readonly text?: string;
}

/** An output of which the beginning was left out says so in its first line. */
export const LEFT_OUT = /^\[\d+ bytes left out\]\n/;
export const WROTE_TOO_MUCH = 'wrote more than is kept; raise maxOutputBytes, or write less';

export function isObject(value: Plain | undefined): value is PlainObject {
  return typeof value === 'object' && value !== null && !Array.isArray(value) && !(value instanceof Uint8Array);
}

/** Why a result is not there, or undefined where it is. */
export function whyNotKept(result: Plain): string | undefined {
  return isObject(result) && typeof result.notKept === 'string' ? result.notKept : undefined;
}

/** The answer in a result, or why nobody knows it, in words that follow the name of the step. */
export function answerIn(result: Plain): Answer | string {
  const notKept = whyNotKept(result);
  if (notKept !== undefined) return `has no result to hand on: ${notKept}`;
  const isOutput = isObject(result) && typeof (result.exitCode ?? result.status) === 'number';
  if (!isOutput || typeof result.output !== 'string') return { value: result };
  if (LEFT_OUT.test(result.output)) return WROTE_TOO_MUCH;
  const text = result.output.trim();
  return { value: jsonOrText(text), text };
}

/** A path leads through the results of sub-workflows and of elements as through any data. */
export function answerAt(result: Plain, path: string): Answer | string | undefined {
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

function jsonOrText(text: string): Plain {
  try {
    const value = parseKeepingDigits(text);
    return isPlain(value) ? value : text;
  } catch {
    return text;
  }
}
