import { plainEqual } from '../../runtime/schema/plain-value.js';
import { t, type Infer } from '../../runtime/schema/schema.js';
import { DEFAULT_LEASE_MS, DEFAULT_TIMEOUT_MS } from './fields.js';
import { inNamespace } from './namespaces/names.js';
import type { RunRecord } from './run/records.js';
import { ownLimitsOf, withLimit } from './start-limit.js';
import { DEFAULT_RETRY, optionFields, type Retry, type TaskDefinition } from './task.js';
import { defaultsFields } from './workflow/steps.js';

/*
 * The options that a handler was registered with apply wherever a run has the default (decision 0116). The API actor
 * adds the options that workers have declared. A worker that gets a run without them has the run amended.
 */

/** The options of a task that differ from their defaults. */
export const handlerOptionsType = t.object(optionFields);
export type HandlerOptions = Infer<typeof handlerOptionsType>;
export type OptionName = keyof HandlerOptions;

export const inputType = t.object({ value: t.plain, types: t.optional(t.plain) });

/** What a worker wants changed in a run before it calls the handler. */
export const amendmentType = t.object({
  options: t.optional(handlerOptionsType),
  input: t.optional(inputType),
  defaults: t.optional(t.object(defaultsFields)),
  /** Instead of a change: the run must wait for a worker with other code, for this reason. */
  pause: t.optional(t.string),
});
export type Amendment = Infer<typeof amendmentType>;

/** Stores the defaults of an amendment, in place of any that the run has for the same input. */
export function withDefaults(run: RunRecord, defaults: Amendment['defaults']): RunRecord {
  if (defaults === undefined) return run;
  const others = run.defaults?.filter(({ inputId }) => inputId !== defaults.inputId) ?? [];
  return { ...run, defaults: [...others, { ...defaults, runId: run.executionId }] };
}

const NAMES = Object.freeze(Object.keys(optionFields) as OptionName[]);
const DEFAULTS: HandlerOptions = Object.freeze({
  retry: DEFAULT_RETRY,
  timeoutMs: DEFAULT_TIMEOUT_MS,
  leaseMs: DEFAULT_LEASE_MS,
  route: Object.freeze({}),
});
/** They all say how long a key is held, so a run that has one gets none of the others. */
export const OF_KEY = Object.freeze<OptionName[]>([
  'debounceMs',
  'debounceMaxWaitMs',
  'dedupeForMs',
  'dedupeWhileOpen',
]);
/** They say how a run is submitted. A sharded task has them as a whole, and no step has them. */
export const OF_SUBMISSION = Object.freeze<OptionName[]>([...OF_KEY, 'orderKey']);
/** They name other work, and can hold its secrets. They are never declared, and never sent to a worker. */
export const OF_OTHER_WORK = Object.freeze<OptionName[]>(['onFailure', 'rollout']);

/** A workflow is declared under its name and this suffix. Its only option, `attributes.graphIds`, lists the graphs that it runs. */
export const WORKFLOW_SUFFIX = '+';

export function notAHandler(name: string): string {
  return `${name} is a workflow, so no handler would run this task; submit or schedule the object that scheduler.workflow() returns`;
}

/** The options that do not have their default values, except for those in `omitted`. */
export function optionsOf(task: HandlerOptions, omitted: readonly string[] = []): HandlerOptions {
  const options: Record<string, unknown> = {};
  for (const name in task) {
    if (!isOptionName(name)) continue;
    const value = task[name];
    if (value !== undefined && !omitted.includes(name) && !isDefault(name, value)) options[name] = value;
  }
  return options;
}

function isOptionName(name: string): name is OptionName {
  return Object.hasOwn(optionFields, name);
}

function isDefault(name: OptionName, value: NonNullable<HandlerOptions[OptionName]>): boolean {
  const usual = DEFAULTS[name];
  return usual !== undefined && plainEqual(value, usual);
}

/** A quick test for the usual case: the run was submitted with exactly its handler's values. */
export function hasOptionsOf(run: HandlerOptions, handler: HandlerOptions): boolean {
  for (const name in handler)
    if (!plainEqual(run[name as OptionName] ?? null, handler[name as OptionName] ?? null)) return false;
  return true;
}

type Run = HandlerOptions & Pick<TaskDefinition, 'id'> & { readonly hasKey: boolean };

/** The fields that a run must get so that it has its handler's options. A second call finds none. */
export function missingOptions(run: Run, handler: HandlerOptions, namespace: string): HandlerOptions {
  const { retry, limit, route, attributes, ...others } = inNamespace({ ...handler, id: run.id }, namespace);
  const own = optionsOf(run);
  const hasKeyOption = OF_KEY.some((name) => name in own);
  const dedupe: readonly OptionName[] = run.hasKey ? [] : ['dedupeForMs', 'dedupeWhileOpen'];
  const merged: HandlerOptions = {
    ...optionsOf(others, hasKeyOption ? OF_KEY : dedupe),
    ...own,
    ...(retry && { retry: mergedRetry(own.retry ?? DEFAULT_RETRY, retry) }),
    ...(limit && withLimit(own, limit)),
    ...(route && { route: { ...route, ...own.route } }),
    ...(attributes && { attributes: { ...attributes, ...own.attributes } }),
  };
  const unchanged = NAMES.filter((name) => plainEqual(merged[name] ?? null, own[name] ?? null));
  return optionsOf(merged, unchanged);
}

/** Returns an error if the run has two limits, and its handler's is a third. `missingOptions` cannot add that one. */
export function validateLimitCount(run: Run, handler: HandlerOptions, namespace: string): string | undefined {
  const keys = new Set(ownLimitsOf(run).map(({ key }) => key));
  const { limit } = inNamespace({ ...handler, id: run.id }, namespace);
  if (limit === undefined || keys.size < 2 || keys.has(limit.key)) return undefined;
  return `a run can have at most two limits, but it has ${[...keys].join(' and ')}, and its handler has ${limit.key}; submit it with one limit less`;
}

/** The option with which a handler asks that its runs take turns, if the run has no order key. */
export function missingOrder(run: HandlerOptions, handler: HandlerOptions): 'orderKey' | 'debounceMs' | undefined {
  if ((run.orderKey ?? run.debounceMs) !== undefined) return undefined;
  if (handler.orderKey !== undefined) return 'orderKey';
  return handler.debounceMs === undefined ? undefined : 'debounceMs';
}

export function notForSchedules(option: string): string {
  return `the handler has ${option}, which a scheduled run cannot have; schedule a task that submits this one`;
}

function mergedRetry(own: Retry, handler: Retry): Retry {
  const named = Object.entries(own).filter(([name, value]) => value !== DEFAULT_RETRY[name as keyof Retry]);
  const retry: Retry = { ...handler, ...Object.fromEntries(named) };
  return { ...retry, maxMs: Math.max(retry.maxMs, retry.initialMs) };
}
