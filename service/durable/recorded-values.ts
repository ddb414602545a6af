import { jsonLength, LIMITS } from '../../scheduler/model/index.js';
import { isError, thrownText } from '../process/user-code.js';
import { decodeValue } from '../values/decode.js';
import { encodeValue, UnstorableValue } from '../values/encode.js';
import type { RecordedError, RecordedValue } from '../journal/records.js';
import { StepFailed } from './step-failed.js';

/** Lengths in characters of JSON. */
const MESSAGE_LENGTH = 2_000;
const STACK_LENGTH = 2_000;
const ERROR_FIELDS_LENGTH = 4_000;
const ERROR_FIELD_DEPTH = 4;

/** Encodes a step's result. Throws `UnstorableValue`. */
export function recordValue(given: unknown, mayBeLong: boolean): RecordedValue {
  if (given === undefined) return {};
  const stored = encodeValue(given, 'result', LIMITS.storedDepth, { trimsInstances: true });
  if (mayBeLong) return stored;
  const length = jsonLength(stored.value) + (stored.types === undefined ? 0 : jsonLength(stored.types));
  if (length <= LIMITS.shortValueLength) return stored;
  throw new UnstorableValue(
    `the result has ${length} characters of JSON, and at most ${LIMITS.shortValueLength} can be stored below cluster version 13; store large data elsewhere and return a reference to it`,
  );
}

export function restoreValue({ value, types }: RecordedValue): unknown {
  return value === undefined ? undefined : decodeValue(value, types);
}

/** Encodes any thrown value. Fields that cannot be stored or are too large, such as a socket, are left out. */
export function recordError(thrown: unknown): RecordedError {
  const message = clipped(thrownText(thrown), MESSAGE_LENGTH);
  try {
    if (!isError(thrown)) return { name: 'Error', message, ...fieldsOf(thrown) };
    const stack = typeof thrown.stack === 'string' && { stack: clipped(thrown.stack, STACK_LENGTH) };
    // A subclass that does not set `name` inherits `Error`, which would leave no way to recognise it.
    const name = thrown.name === 'Error' ? thrown.constructor.name || 'Error' : String(thrown.name);
    return { name: clipped(name, MESSAGE_LENGTH), message, ...stack, ...fieldsOf(thrown) };
  } catch {
    // A getter or a proxy has thrown.
    return { name: 'Error', message };
  }
}

export function restoreError(recorded: RecordedError, step: string): StepFailed {
  const { name, message, stack = `${name}: ${message}` } = recorded;
  return Object.assign(new StepFailed(message, step), restoreValue(recorded), { name, message, stack, step });
}

function fieldsOf(thrown: unknown): RecordedValue {
  if (typeof thrown !== 'object' || thrown === null) return {};
  const kept: Record<string, unknown> = {};
  let lengthLeft = ERROR_FIELDS_LENGTH;
  for (const [name, field] of Object.entries(thrown)) {
    if (['name', 'message', 'stack'].includes(name)) continue;
    const length = storedLength(name, field);
    if (length > lengthLeft) continue;
    lengthLeft -= length;
    kept[name] = field;
  }
  if (lengthLeft === ERROR_FIELDS_LENGTH) return {};
  return encodeValue(kept, 'error', ERROR_FIELD_DEPTH);
}

function storedLength(name: string, field: unknown): number {
  try {
    return jsonLength(encodeValue({ [name]: field }, 'error', ERROR_FIELD_DEPTH));
  } catch {
    return Infinity;
  }
}

function clipped(text: string, length: number): string {
  return text.slice(0, length).toWellFormed();
}
