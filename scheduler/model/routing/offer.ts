import { t, type Infer } from '../../../runtime/schema/schema.js';
import { isIn } from '../namespaces/names.js';
import { DEFAULT_QUEUE, type Route } from './route.js';
import type { Executor } from '../task.js';

/** A worker's labels, queues and task types, which determine the tasks that it can run. */
export const offerType = t.object({
  /** Each is `name` or `name=value`. */
  labels: t.optional(t.array(t.string)),
  /** The queues that the worker subscribes to. Default: only `default`. */
  queues: t.optional(t.array(t.string)),
  /** The task types that the worker supports, as named by `workTypeOf`. Default: all. */
  types: t.optional(t.array(t.string)),
  /** A remote worker whose token is limited to a namespace gets only that namespace's runs. */
  namespace: t.optional(t.string),
});
export type Offer = Infer<typeof offerType>;

/** A worker with this label matches every route. Only the test tools can set it, because it is not a valid label. */
export const ANY_ROUTE = '*';

/** The parts of a task that decide which workers can run it. */
export interface Demand {
  /** The task's id, which includes its namespace. */
  readonly id?: string;
  readonly executor: Executor;
  readonly route?: Route | undefined;
}

export function functionType(name: string): string {
  return `function ${name}`;
}

/** A worker offers this type as well if the function is durable. */
export function durableType(name: string): string {
  return `durable ${name}`;
}

export function scriptType(interpreter: string): string {
  return `interpreter ${interpreter}`;
}

/** Returns `function NAME`, `interpreter NAME`, or the kind of the executor. */
export function workTypeOf(executor: Executor): string {
  if (executor.kind === 'function') return functionType(executor.name);
  return executor.kind === 'script' ? scriptType(executor.interpreter) : executor.kind;
}

/** Whether a node's worker is eligible for a task. Shard ownership is checked separately, with the hash ring. */
export function fits(node: string, { offer = {} }: { readonly offer?: Offer }, demand: Demand): boolean {
  return whyIneligible(node, offer, demand) === undefined;
}

/** Why a worker is not eligible, as a phrase that follows the worker's name. Undefined if it is eligible. */
export function whyIneligible(node: string, offer: Offer, demand: Demand): string | undefined {
  const { id = '', executor } = demand;
  const route = demand.route === undefined || offer.labels?.includes(ANY_ROUTE) === true ? {} : demand.route;
  if (!isIn(offer.namespace, id)) return `runs only tasks of namespace ${offer.namespace}`;
  const { labels = [], queue = DEFAULT_QUEUE } = route;
  if (route.node !== undefined && route.node !== node) return `is not ${route.node}`;
  if (!subscribesTo(offer, queue)) return `does not subscribe to queue ${queue}`;
  const missing = labels.find((label) => !hasLabel(offer, label));
  if (missing !== undefined) return `has no label ${missing}`;
  const type = workTypeOf(executor);
  if (offer.types?.includes(type) !== false) return undefined;
  return executor.kind === 'function' ? `has no ${type}` : `does not allow ${type} under "executors"`;
}

export function lacksWorkType({ types }: Offer, { executor }: Demand): boolean {
  return executor.kind !== 'workflow' && types?.includes(workTypeOf(executor)) === false;
}

export function subscribesTo({ queues = [DEFAULT_QUEUE] }: Offer, queue: string): boolean {
  return queues.includes(queue);
}

/** A name without a value matches that label with any value. */
function hasLabel({ labels = [] }: Offer, wanted: string): boolean {
  return labels.some((label) => label === wanted || label.startsWith(`${wanted}=`));
}
