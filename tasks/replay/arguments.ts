import { t } from '../../runtime/schema/schema.js';
import type { Retry } from '../../scheduler/index.js';
import {
  DEFAULT_RETRY,
  FIELDS,
  fieldValues,
  validateClasses,
  validateFields,
  type FieldGroup,
} from '../../scheduler/model/index.js';
import { withoutUndefined } from '../../service/client/without-undefined.js';
import { isDate } from '../../service/values/kinds.js';
import type { AttemptOptions } from './context.js';
import { validateOptionNames } from '../../runtime/parsing/did-you-mean.js';

/*
 * Validates the arguments of the methods of `run`. Each function throws a TypeError that starts with `place`, such as
 * `run.step("charge")`.
 */

/**
 * The longest name of a step. Escaping can double its length, and the step's id must still fit in
 * `DURABLE_LIMITS.stepLength`.
 */
const NAME_LENGTH = 120;
const WAIT_MAX_MS = 100 * 366 * 86_400_000;
const CLASS_LISTS = ['never', 'later', 'immediately'] as const;
const RETRY_OPTIONS = [...Object.keys(FIELDS.retry), ...CLASS_LISTS];
const TIMEOUT_FIELD = { timeoutMs: FIELDS.work.timeoutMs };

/** `AttemptOptions` with all defaults filled in. */
export interface AttemptPolicy {
  readonly retry: Retry;
  readonly timeoutMs: number;
}

export const DEFAULT_POLICY: AttemptPolicy = { retry: DEFAULT_RETRY, ...fieldValues(TIMEOUT_FIELD) };

export function requireName(method: string, name: unknown): void {
  const isText = typeof name === 'string' && name.isWellFormed() && !/\p{Cc}/u.test(name);
  if (isText && name.length > 0 && name.length <= NAME_LENGTH) return;
  throw new TypeError(
    `run.${method}: the first argument must be a name of 1 to ${NAME_LENGTH} characters without control characters, got ${shown(name)}`,
  );
}

export function requireFunction(place: string, name: string, value: unknown): void {
  if (typeof value !== 'function') throw new TypeError(`${place}: ${name} must be a function, got ${shown(value)}`);
}

export function requireOptions(place: string, given: unknown, known: readonly string[]): void {
  if (typeof given !== 'object' || given === null)
    throw new TypeError(`${place}: expected an object with ${known.join(' or ')}, got ${shown(given)}`);
  const unknown = validateOptionNames(given, known);
  if (unknown !== undefined) throw new TypeError(`${place}: ${unknown}`);
}

/** Applies a step's options to the policy that it inherits. */
export function policyOver(place: string, inherited: AttemptPolicy, options: AttemptOptions): AttemptPolicy {
  if (options.retry === undefined && options.timeoutMs === undefined) return inherited;
  const { retry: given = {}, timeoutMs = inherited.timeoutMs } = options;
  requireOptions(`${place}: retry`, given, RETRY_OPTIONS);
  const { immediately, ...own } = withoutUndefined(given);
  const maxMs = Math.max(inherited.retry.maxMs, own.initialMs ?? 0);
  const retry = { ...inherited.retry, maxMs, ...own, ...(immediately && { atOnce: immediately }) };
  const error =
    validateNumbers(FIELDS.retry, retry, 'retry.') ??
    validateNumbers(TIMEOUT_FIELD, { timeoutMs }, '') ??
    CLASS_LISTS.map((list) => validateClassList(`retry.${list}`, given[list])).find(Boolean);
  if (error !== undefined) throw new TypeError(`${place}: ${error}`);
  return { retry, timeoutMs };
}

function validateNumbers(group: FieldGroup, values: object, prefix: string): string | undefined {
  const errors = Object.entries(group).map(([name, { type }]) => type.check(Reflect.get(values, name), prefix + name));
  return errors.find(Boolean) ?? validateFields(group, values, prefix);
}

function validateClassList(path: string, list: readonly string[] | undefined): string | undefined {
  return list === undefined ? undefined : (t.array(t.string).check(list, path) ?? validateClasses(path, list));
}

/** A negative time counts as 0, because it usually comes from a deadline that has passed. */
export function waitMsOf(place: string, option: string, ms: unknown): number {
  if (typeof ms === 'number' && ms <= WAIT_MAX_MS) return Math.max(0, Math.ceil(ms));
  throw new TypeError(`${place}: ${option} must be a number of milliseconds up to 100 years, got ${shown(ms)}`);
}

export function timeMsOf(place: string, until: unknown): number {
  if (isDate(until) && Number.isFinite(until.getTime())) return until.getTime();
  throw new TypeError(`${place}: until must be a valid Date, got ${shown(until)}`);
}

export function shown(value: unknown): string {
  if (typeof value === 'string') return JSON.stringify(value.slice(0, 2 * NAME_LENGTH));
  if (typeof value === 'function') return 'a function';
  return typeof value === 'object' && value !== null && !isDate(value) ? 'an object' : String(value);
}
