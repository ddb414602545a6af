import type { InboxMessage } from '../../scheduler/durable/index.js';
import { LIMITS, whyNotKept } from '../../scheduler/model/index.js';
import { thrownText } from '../process/user-code.js';
import { decodeValue } from '../values/decode.js';
import { encodeValue } from '../values/encode.js';
import type { RecordedError, RecordedValue, Ended } from './records.js';
import { fieldsOf } from './error-fields.js';
import { isError, withoutSecrets } from '../process/error-secrets.js';
import { StepFailed } from './step-failed.js';

/** Lengths in characters of JSON. */
const MESSAGE_LENGTH = 2_000;
const STACK_LENGTH = 2_000;

/** Encodes a step's result. Throws `UnstorableValue`. */
export function recordValue(given: unknown): RecordedValue {
  return given === undefined ? {} : encodeValue(given, 'result', LIMITS.storedDepth, { trimsInstances: true });
}

export function restoreValue({ value, types }: RecordedValue): unknown {
  return value === undefined ? undefined : decodeValue(value, types);
}

/** Encodes any thrown value. */
export function recordError(thrown: unknown): RecordedError {
  const message = clipped(thrownText(thrown), MESSAGE_LENGTH);
  try {
    if (!isError(thrown)) return { name: 'Error', message, ...fieldsOf(thrown) };
    const stack = typeof thrown.stack === 'string' && { stack: clipped(withoutSecrets(thrown.stack), STACK_LENGTH) };
    // A subclass that does not set `name` inherits `Error`, which would leave no way to recognise it.
    const name = thrown.name === 'Error' ? thrown.constructor.name || 'Error' : String(thrown.name);
    return { name: clipped(name, MESSAGE_LENGTH), message, ...stack, ...fieldsOf(thrown) };
  } catch {
    // A getter or a proxy has thrown.
    return { name: 'Error', message };
  }
}

export function restoreError(recorded: RecordedError, step: string, hadNoEffect = false): StepFailed {
  const { name, message, stack = `${name}: ${message}` } = recorded;
  return Object.assign(new StepFailed(message, step), restoreValue(recorded), {
    name,
    message,
    stack,
    step,
    hadNoEffect,
  });
}

function clipped(text: string, length: number): string {
  return text.slice(0, length).toWellFormed();
}

/** The outcome that a signal or the end of a child gives to its wait. */
export function outcomeOf(body: Exclude<InboxMessage['body'], { readonly kind: 'cancel' }>): Partial<Ended> {
  if (body.kind === 'child-ended' && body.state !== 'SUCCEEDED') {
    const value = { runId: body.executionId, state: body.state };
    const error = { name: 'TaskFailed', message: body.error, value };
    const isInDoubt = body.state === 'CANCELLED' || body.mayHaveHappened === true;
    const [isUndoFailed, isCutOff] = [body.value === 'UNDO_FAILED', body.value === 'CUT_OFF'];
    const notes = { ...(isUndoFailed && { isUndoFailed }), ...(isCutOff && { isCutOff }) };
    return { error, ...(isInDoubt && { mayHaveHappened: true }), ...notes };
  }
  if (body.kind === 'child-ended' && whyNotKept(body.value) !== undefined) {
    const text = `the child has succeeded, but its result was not stored: ${whyNotKept(body.value)}`;
    return { error: { ...recordError(text), name: 'TypeError' }, mayHaveHappened: true };
  }
  const hasInnerUndo = body.kind === 'child-ended' && body.mayHaveHappened === true;
  return {
    value: body.value,
    ...(hasInnerUndo && { hasInnerUndo }),
    ...(body.kind === 'child-ended' && body.error === 'COMPENSATED' && { hasCompensated: true }),
    ...(body.types !== undefined && { types: body.types }),
  };
}
