import { t } from '../../runtime/schema/schema.js';
import type { Setup } from '../setup.js';
import { isActivityType } from './aiming/activity.js';
import { SLOW_KINDS } from './aiming/process-plan.js';
import type { PlanContext } from './fault-entry.js';
import { wholeNumber } from './kinds/template.js';
import type { FaultPlan, FaultTarget, PlannedFault } from './plan.js';
import { faultRegistry } from './registry.js';

/** A user-supplied fault plan is invalid. The message names the field and says how to fix it. */
export class InvalidPlan extends Error {
  constructor(message: string) {
    super(message);
    this.name = 'InvalidPlan';
  }
}

const FAULTS_MAX = 10_000;
const NAME_MAX = 128;

const targetTypes = t.variants({
  node: { node: t.string },
  observer: { others: t.optional(t.oneOf('servers')) },
  links: { from: t.array(t.string), to: t.array(t.string) },
  all: {},
});

const plannedFault = t.object({
  name: t.string,
  fault: t.string,
  at: t.plain,
  target: targetTypes,
  forMs: t.optional(t.number),
  outlastsHealing: t.optional(t.bool),
  params: t.record(t.plain),
});
const planType = t.object({
  faults: t.array(plannedFault),
  maxDown: t.optional(t.int),
  maxDiskLost: t.optional(t.int),
  processes: t.optional(
    t.object({
      slow: t.optional(t.array(t.oneOf(...SLOW_KINDS))),
      aimsFaults: t.optional(t.bool),
      searches: t.optional(t.bool),
      order: t.optional(wholeNumber('an integer from 0 to 1000000', 0, 1_000_000)),
      replicas: t.optional(t.oneOf('first', 'rotate')),
      holdsFiles: t.optional(t.bool),
      seedOffset: t.optional(t.int),
      version: t.optional(t.int),
    }),
  ),
});
const atTime = t.object({ ms: t.number });
const atObservation = t.object({
  on: t.string,
  subject: t.optional(t.string),
  occurrence: t.int,
  node: t.optional(t.string),
});
const atMessage = t.object({
  onMessage: t.string,
  occurrence: t.int,
  from: t.optional(t.string),
  to: t.optional(t.string),
  when: t.optional(t.oneOf('sent', 'delivered')),
});

/** Checks only the types of a plan's fields, so that defaults can be added before `readPlan`. Throws `InvalidPlan`. */
export function readPlanShape(value: unknown): FaultPlan {
  const error = planType.check(value, 'plan');
  if (error !== undefined) throw new InvalidPlan(error);
  return value as FaultPlan;
}

/** Validates a plan from a file or a caller and returns it. Throws `InvalidPlan`. */
export function readPlan(value: unknown, setup: Setup, context: PlanContext = {}): FaultPlan {
  const fault = findPlanFault(value, setup, context);
  if (fault !== undefined) throw new InvalidPlan(fault);
  return value as FaultPlan;
}

/** Validates a plan against a cluster. Returns the first error as `path: problem; remedy`, or undefined. */
export function findPlanFault(value: unknown, setup: Setup, context: PlanContext = {}): string | undefined {
  const shape = planType.check(value, 'plan');
  if (shape !== undefined) return shape;
  const plan = value as FaultPlan;
  if (plan.faults.length > FAULTS_MAX)
    return `plan.faults: ${plan.faults.length} faults; at most ${FAULTS_MAX} are allowed`;
  if (plan.maxDown !== undefined && plan.maxDown < 0) return `plan.maxDown: ${plan.maxDown} is negative; use 0 or more`;
  if (plan.maxDiskLost !== undefined && plan.maxDiskLost < 0)
    return `plan.maxDiskLost: ${plan.maxDiskLost} is negative; use 0 or more`;
  const version: number = plan.processes?.version ?? 2;
  if (version !== 2) return `plan.processes.version: ${version} is unknown; omit it`;
  const nodes = new Set(setup.nodes.map(({ id }) => id));
  const names = new Set<string>();
  for (const [index, planned] of plan.faults.entries()) {
    const place = `plan.faults[${index}]`;
    const found =
      validateName(planned, place, names) ??
      validateKind(planned, place, context) ??
      validatePermanentFault(planned, place) ??
      validateTriggerAndTarget(planned, place, nodes);
    if (found !== undefined) return found;
    if ('on' in planned.at && isActivityType(planned.at.on) && plan.processes === undefined)
      return `${place}.at.on: ${planned.at.on} is an activity of a process, but the cluster runs no process`;
  }
  return undefined;
}

function validateName({ name }: PlannedFault, place: string, names: Set<string>): string | undefined {
  if (name === '' || name.length > NAME_MAX) return `${place}.name: expected 1 to ${NAME_MAX} characters`;
  if (names.has(name))
    return `${place}.name: ${name} is already used by another fault in the plan; names must be unique`;
  names.add(name);
  return undefined;
}

function validateKind(planned: PlannedFault, place: string, context: PlanContext): string | undefined {
  const { fault, params, forMs, target } = planned;
  const entry = faultRegistry.get(fault);
  if (entry === undefined) {
    return `${place}.fault: unknown fault ${JSON.stringify(fault)}; expected one of ${[...faultRegistry.keys()].join(', ')}`;
  }
  const found = t.object(entry.parameters).check(params, `${place}.params`);
  if (found !== undefined) return `${found}; ${fault} takes ${describeParameters(entry.parameters)}`;
  const odd = entry.findFault?.(params, context);
  if (odd !== undefined) return `${place}.params: ${odd}`;
  if (forMs !== undefined && forMs < 0)
    return `${place}.forMs: ${forMs} is negative; omit it to make the fault last until healing`;
  if (target.kind === 'links' && entry.concerns === 'nodes') {
    return `${place}.target: ${fault} hits nodes, not links; use { kind: 'node', node }`;
  }
  return undefined;
}

function validatePermanentFault(
  { outlastsHealing, forMs, target, fault }: PlannedFault,
  place: string,
): string | undefined {
  if (outlastsHealing !== true) return undefined;
  if (forMs !== undefined)
    return `${place}.forMs: a fault with outlastsHealing has no duration; remove forMs or outlastsHealing`;
  if (target.kind === 'node' || target.kind === 'all') return undefined;
  return `${place}.target: ${fault} has outlastsHealing, so it needs a fixed target; use { kind: 'node', node }`;
}

function describeParameters(parameters: Readonly<Record<string, { readonly describes: string }>>): string {
  const described = Object.entries(parameters).map(([name, { describes }]) => `${name} (${describes})`);
  return described.length === 0 ? 'no parameters' : described.join(', ');
}

function validateTriggerAndTarget(
  planned: PlannedFault,
  place: string,
  nodes: ReadonlySet<string>,
): string | undefined {
  const { at, target } = planned;
  const isObject = typeof at === 'object' && at !== null;
  const isReaction = isObject && ('on' in at || 'onMessage' in at);
  const shape = !isReaction ? atTime : 'on' in at ? atObservation : atMessage;
  const found = shape.check(at, `${place}.at`);
  if (found !== undefined) return `${found}; use { ms } or { on, occurrence } or { onMessage, occurrence }`;
  if ('ms' in at && at.ms < 0) return `${place}.at.ms: ${at.ms} is negative; use 0 or more`;
  if (!('ms' in at) && at.occurrence < 1) return `${place}.at.occurrence: expected 1 or more, got ${at.occurrence}`;
  if (target.kind === 'observer' && !isReaction) {
    return `${place}.target: only a triggered fault has an observer; name a node, or use at: { on, occurrence }`;
  }
  const named = [...nodesOfMoment(at), ...nodesOfTarget(target)];
  const unknown = named.find((node) => !nodes.has(node));
  return unknown === undefined
    ? undefined
    : `${place}: the cluster has no node ${JSON.stringify(unknown)}; it has ${[...nodes].join(', ')}`;
}

function nodesOfMoment(at: PlannedFault['at']): readonly string[] {
  const named = 'on' in at ? [at.node] : 'onMessage' in at ? [at.from, at.to] : [];
  return named.filter((node) => node !== undefined);
}

function nodesOfTarget(target: FaultTarget): readonly string[] {
  if (target.kind === 'node') return [target.node];
  return target.kind === 'links' ? [...target.from, ...target.to] : [];
}
