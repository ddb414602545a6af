import { ABSENT_INPUT, LIMITS, PERMANENT_FAILURE, type StoredValue } from '../../scheduler/model/index.js';
import type { RunLogger } from '../../service/executors/run-logger.js';
import { signalsStepOf } from '../../service/journal/records.js';
import { ownerOfRunningCode } from '../../service/process/user-code.js';
import { decodeValue } from '../../service/values/decode.js';
import { encodeValue } from '../../service/values/encode.js';
import type { AcceptedSignals } from './accepted-signals.js';
import {
  DEFAULT_POLICY,
  policyOver,
  requireFunction,
  requireName,
  requireOptions,
  shown,
  timeMsOf,
  waitMsOf,
  type AttemptPolicy,
} from './arguments.js';
import type { AttemptOptions, CallOptions, DurableContext, DurableStepOptions, UndoOptions } from './context.js';
import type { Request, Reversal, Undo } from './operation.js';
import type { Attachment, Randomness } from './port.js';
import { StepAttempt } from './step-attempt.js';

/** The part of an execution that the methods of `run` call. `ReplayedFunction` implements it. */
export interface ContextHost {
  readonly shouldContinueAsNew: boolean;
  readonly isReplaying: boolean;
  request(name: string, request: Request): Promise<unknown>;
  nowMs(): number;
  /** Returns the value that the journal has for this call, or else makes and records one. */
  recorded<Value extends number | string>(method: string, make: () => Value): Value;
  patched(name: string, isDeprecated: boolean): boolean;
  allowUnread(name: string): void;
  continueAsNew(input: StoredValue): void;
}

type WaitOptions = { readonly timeoutMs?: number };

const ATTEMPT_OPTIONS = ['retry', 'timeoutMs'];
const STEP_OPTIONS = [...ATTEMPT_OPTIONS, 'undo', 'undoOptions'];
const CALL_OPTIONS = ['priority', 'fairnessKey', 'orderKey', 'undo', 'undoOptions'];

/** The globals are read at each call, because a simulated process replaces them. */
const REAL_RANDOMNESS: Randomness = { random: () => Math.random(), uuid: () => crypto.randomUUID() };

/**
 * Builds the `run` argument of a durable function. Each method validates its arguments, and passes the call to `host`.
 * The methods do not use `this`, so the function can destructure `run`.
 */
export function runContextOf(
  id: string,
  attachment: Attachment,
  host: ContextHost,
  accepted: AcceptedSignals,
): DurableContext {
  const { stepDefaults = {} } = attachment.options;
  const defaults = policyOver('the options of the durable function', DEFAULT_POLICY, stepDefaults);
  const request = (name: string, what: Request): Promise<never> => host.request(name, what) as Promise<never>;
  const randomness = (): Randomness => attachment.options.randomness ?? REAL_RANDOMNESS;
  const logAt =
    (level: keyof RunLogger) =>
    (...values: unknown[]): void => {
      if (!host.isReplaying) attachment.port.log[level](...values);
    };
  return {
    id,
    dueAt: attachment.port.dueAt,
    shard: attachment.port.shard,
    log: { debug: logAt('debug'), info: logAt('info'), warn: logAt('warn'), error: logAt('error') },
    step: (name, work, options) => request(name, stepRequest(checkCall('step', name), work, options, defaults)),
    sleep: (name, duration) => request(name, sleepRequest(checkCall('sleep', name), duration)),
    waitFor: (name: string, options: WaitOptions = {}) =>
      request(name, waitRequest(checkCall('waitFor', name), name, options)),
    allowUnread(name) {
      checkCall('allowUnread', name);
      host.allowUnread(name);
    },
    undoSignal(name, undo, options = {}) {
      const place = checkCall('undoSignal', name);
      requireFunction(place, 'the second argument', undo);
      return request(signalsStepOf(name), emptyStep(place, accepted.undoFor(name, undo as never), options, defaults));
    },
    call: (name, task, input, options = {}) =>
      request(name, callRequest(checkCall('call', name), task, input, options, defaults)),
    now() {
      requireOutsideStep('now');
      return new Date(host.nowMs());
    },
    random() {
      requireOutsideStep('random');
      return host.recorded('random', randomness().random);
    },
    uuid() {
      requireOutsideStep('uuid');
      return host.recorded('uuid', randomness().uuid);
    },
    patched(name) {
      checkCall('patched', name);
      const isPatched = host.patched(name, false);
      if (!isPatched) attachment.options.tookOldBranch?.();
      return isPatched;
    },
    deprecatePatch(name) {
      checkCall('deprecatePatch', name);
      host.patched(name, true);
    },
    get shouldContinueAsNew() {
      return host.shouldContinueAsNew;
    },
    continueAsNew(input) {
      requireOutsideStep('continueAsNew');
      const stored =
        input === undefined ? ABSENT_INPUT : encodeValue(input, 'input', LIMITS.inputDepth, { notesUndefined: true });
      attachment.port.requireInput?.(stored);
      host.continueAsNew(stored);
      return new Promise(() => undefined);
    },
  };
}

/** Checks the caller and the name, and returns the prefix of further error messages. */
function checkCall(method: string, name: string): string {
  requireOutsideStep(method);
  requireName(method, name);
  return `run.${method}("${name}")`;
}

/**
 * Throws if a step's code has called a method of `run`. A replay skips a recorded step, so it would never repeat that
 * call.
 */
function requireOutsideStep(method: string): void {
  const owner = ownerOfRunningCode();
  if (!(owner instanceof StepAttempt)) return;
  const error = new TypeError(`run.${method}() was called inside ${owner.label}; call it before or after the step`);
  throw Object.assign(error, { code: PERMANENT_FAILURE });
}

function stepRequest(
  place: string,
  call: Extract<Request, { call: unknown }>['call'],
  options: DurableStepOptions<never> | undefined,
  defaults: AttemptPolicy,
): Request {
  requireFunction(place, 'the second argument', call);
  if (options === undefined) return { kind: 'step', call, policy: defaults };
  requireOptions(place, options, STEP_OPTIONS);
  // A timeout that is computed from a deadline can be 0 or less. That is no mistake: the step times out without
  // starting.
  const isOverdue = typeof options.timeoutMs === 'number' && options.timeoutMs <= 0;
  const policy = policyOver(place, defaults, isOverdue ? { ...options, timeoutMs: defaults.timeoutMs } : options);
  return {
    kind: 'step',
    call,
    policy: isOverdue ? { ...policy, timeoutMs: 0 } : policy,
    ...reversalOf(place, options, policy),
  };
}

function reversalOf(place: string, options: UndoOptions<never>, inherited: AttemptPolicy): Reversal {
  const { undo, undoOptions = {} } = options;
  if (undo === undefined) return {};
  if (undo === 'impossible') return { isFinal: true };
  const isHarmless = undo === 'harmless';
  if (!isHarmless) requireFunction(place, 'undo', undo);
  requireOptions(`${place}: undoOptions`, undoOptions, ATTEMPT_OPTIONS);
  const call = isHarmless ? () => undefined : (undo as Undo['call']);
  return { undo: { call, policy: policyOver(`${place}: undoOptions`, inherited, undoOptions), isHarmless } };
}

/** The step of `undoSignal`. It only has a compensation. */
function emptyStep(place: string, call: Undo['call'], options: AttemptOptions, defaults: AttemptPolicy): Request {
  requireOptions(place, options, ATTEMPT_OPTIONS);
  const undo = { call, policy: policyOver(place, defaults, options), isHarmless: false };
  return { kind: 'step', call: () => undefined, policy: DEFAULT_POLICY, undo, isAlwaysOwed: true };
}

function waitRequest(place: string, name: string, options: WaitOptions): Request {
  requireOptions(place, options, ['timeoutMs']);
  const timeoutMs = options.timeoutMs === undefined ? undefined : waitMsOf(place, 'timeoutMs', options.timeoutMs);
  return { kind: 'signal', name, timeoutMs };
}

function sleepRequest(place: string, duration: { readonly ms?: number; readonly until?: Date }): Request {
  requireOptions(place, duration, ['ms', 'until']);
  if (duration.until === undefined) {
    const ms = waitMsOf(place, 'ms', duration.ms);
    return { kind: 'sleep', untilMs: (nowMs) => nowMs + ms };
  }
  if (duration.ms !== undefined) throw new TypeError(`${place}: ms cannot be combined with until; remove one of them`);
  const untilMs = timeMsOf(place, duration.until);
  return { kind: 'sleep', untilMs: () => untilMs };
}

function callRequest(
  place: string,
  target: { readonly name: string },
  input: unknown,
  options: CallOptions<never>,
  defaults: AttemptPolicy,
): Request {
  if (typeof target !== 'object' || typeof (target as typeof target | null)?.name !== 'string') {
    throw new TypeError(
      `${place}: the second argument must be a task, got ${shown(target)}; pass the result of handle(), durable(), task() or defineTask()`,
    );
  }
  requireOptions(place, options, CALL_OPTIONS);
  const { undo: _undo, undoOptions: _undoOptions, ...ofChild } = options;
  const reversal = reversalOf(place, options, defaults);
  return { kind: 'call', target, input: copyOf(input), options: ofChild, ...reversal };
}

/**
 * Copies a child's input. The child is created after the function's turn, and the function may have changed the object
 * by then.
 */
function copyOf(input: unknown): unknown {
  if (typeof input !== 'object') return input;
  try {
    const { value, types } = encodeValue(input, 'input', LIMITS.inputDepth, { notesUndefined: true });
    return decodeValue(value, types, true);
  } catch {
    // The creation of the child reports the error, and records it.
    return input;
  }
}
