import { findNotPlain, isPlain, type Plain, type PlainObject } from '../../runtime/schema/data.js';
import { parseKeepingDigits } from '../../runtime/parsing/decimal.js';
import { whyNotKept } from '../model/values/value-types.js';

/**
 * A step's result as data. For a command or an HTTP request, `text` is the output, and `value` is the output parsed as
 * JSON if possible.
 */
export interface Answer {
  readonly value: Plain;
  readonly text?: string;
}

/** Matches the first line of an output whose beginning was truncated. */
export const LEFT_OUT = /^\[\d+ bytes left out\]\n/;
export const WROTE_TOO_MUCH = 'wrote more output than is kept; raise maxOutputBytes or write less';

export function isObject(value: Plain | undefined): value is PlainObject {
  return typeof value === 'object' && value !== null && !Array.isArray(value) && !(value instanceof Uint8Array);
}

/**
 * Returns the output if the result comes from a command or an HTTP request. User data may also have a field named
 * `output`, so the whole shape is checked.
 */
export function outputIn(result: Plain): string | undefined {
  if (!isObject(result) || typeof result.output !== 'string') return undefined;
  const isOutput = typeof (result.exitCode ?? result.status) === 'number' && Object.keys(result).length === 2;
  return isOutput ? result.output : undefined;
}

/** Parses a step's result. On failure, returns an error message to append to the step's name. */
export function answerIn(result: Plain): Answer | string {
  const notKept = whyNotKept(result);
  if (notKept !== undefined) return `has no result to pass on: ${notKept}`;
  const output = outputIn(result);
  if (output === undefined) return { value: result };
  return LEFT_OUT.test(output) ? WROTE_TOO_MUCH : parseOutput(output);
}

export function parseOutput(output: string): Answer | string {
  const text = output.trim();
  const value = parseJsonOrString(text);
  if (isPlain(value)) return { value, text };
  return `wrote unsupported JSON: ${findNotPlain(value, 'output')}`;
}

/** Returns the value at a dotted path. The path can lead into the results of sub-workflows and elements. */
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

function parseJsonOrString(text: string): unknown {
  try {
    return parseKeepingDigits(text);
  } catch {
    return text;
  }
}
