import type { InboxMessage, LeftEffects } from '../../scheduler/durable/index.js';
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

type Body = Exclude<InboxMessage['body'], { readonly kind: 'cancel' }>;
type ChildEnd = Extract<Body, { readonly kind: 'child-ended' }>;

/** The outcome that a signal or the end of a child gives to its wait. */
export function outcomeOf(body: Body): Partial<Ended> {
  const result = { value: body.value, ...(body.types !== undefined && { types: body.types }) };
  if (body.kind === 'signal') return result;
  if (body.state !== 'SUCCEEDED') return failureOfChild(body);
  const [marks = '', ...innerEffects] = body.error.split('\n');
  const [mark, final] = marks.split(' ');
  const notes = {
    ...(body.mayHaveHappened === true && { hasInnerUndo: true as const }),
    ...((mark === 'COMPENSATED' || mark === 'REVERSED') && { hasCompensated: true as const }),
    ...(final === 'FINAL' && { isFinal: true as const }),
    ...(mark === 'REVERSED' && { hasReversed: true as const }),
    ...((innerEffects.length > 0 || mark === 'NO_EFFECT') && { innerEffects }),
  };
  const why = whyNotKept(body.value);
  if (why === undefined) return { ...result, ...notes };
  const error = { ...recordError(`the child has succeeded, but its result was not stored: ${why}`), name: 'TypeError' };
  return { error, mayHaveHappened: true, hasSucceeded: true, ...notes };
}

function failureOfChild({ executionId, state, error, value, mayHaveHappened }: ChildEnd): Partial<Ended> {
  const left = typeof value === 'object' ? (value as LeftEffects | null) : null;
  return {
    error: { name: 'TaskFailed', message: error, value: { runId: executionId, state } },
    ...((state === 'CANCELLED' || mayHaveHappened === true) && { mayHaveHappened: true }),
    ...(value === 'UNDO_FAILED' && { isUndoFailed: true }),
    ...(value === 'CUT_OFF' && { isCutOff: true }),
    ...(left !== null && { innerEffects: left.labels }),
    ...(left?.hasUndo === true && { hasInnerUndo: true }),
    ...(left?.areKept === true && { keepsEffects: true }),
    ...(left?.hasReversed === true && { hasReversed: true }),
    ...(left?.wasQueued === true && { wasQueued: true }),
  };
}

/**
 * The steps without an `undo` in a child that the `undo` of its call may not reverse. A refund certainly covers a child
 * that only charges, but not one that also ships.
 */
export function uncoveredEffectsOf({ innerEffects = [], hasInnerUndo }: Ended): readonly string[] {
  return innerEffects.length > 1 || hasInnerUndo ? innerEffects : [];
}
