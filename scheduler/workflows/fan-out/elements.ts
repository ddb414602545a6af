import { LIMITS } from '../../model/limits.js';
import { hasUndo } from '../../model/workflow/sub-workflows.js';
import type { Step } from '../../model/task.js';
import { stepRunId } from '../../model/run/ids.js';
import { demandsOf, followWorker, resultsByNode, skippedIfLeft } from './broadcasts.js';
import { elementsOf, scopesOfElements } from './lists.js';
import { withinLength } from '../../store/workflow-events.js';
import { bytesOfElements } from '../record-space.js';
import type { Scope } from '../scope.js';
import { runOfStep, type Turn } from '../turn.js';
import {
  ENDED_BEFORE,
  failuresAmong,
  hasFailed,
  isOpen,
  WAITING,
  type ElementRun,
  type StepRun,
} from '../../model/workflow/steps.js';
import { anyKeepsEffects } from '../../model/workflow/tree.js';
import { startSubRun, moveSubRun } from '../sub-runs.js';
import { listOfResults } from '../../model/values/value-types.js';

/*
 * Fan-out: a step that runs once per list element, per shard or per worker, with limited concurrency. It succeeds when
 * all its elements have succeeded. Once a list element has failed permanently, no other element starts. Shards and
 * workers all run regardless of failures, except in a saga.
 */

/**
 * Starts a fan-out step with all its elements pending. Returns the step unchanged if the record has no space, or if a
 * broadcast has no workers.
 */
export function startElements(turn: Turn, scope: Scope, definition: Step, step: StepRun): StepRun {
  // A retry of a workflow reuses the elements of the earlier run. A broadcast adds the workers that have joined since.
  const { elements: kept = [] } = step;
  if (step.elements !== undefined && definition.broadcast === undefined) return { ...step, state: 'RUNNING' };
  const elements = waitingElements(turn, scope, definition);
  if (typeof elements === 'string') return { ...step, state: 'FAILED', reason: elements };
  const added = elements?.filter(({ node }) => !kept.some((other) => other.node === node));
  if (added === undefined || !turn.room.reserve(bytesOfElements(scope.id, added))) return step;
  // An earlier run may have used the key of any element.
  const { isUncertain, keepsEffects } = step;
  const doubt = isUncertain === true && { isUncertain, ...(keepsEffects === true && { keepsEffects }) };
  const doubted = doubt ? added.map((element) => ({ ...element, ...doubt })) : added;
  return { ...step, state: 'RUNNING', elements: [...kept, ...doubted] };
}

function waitingElements(turn: Turn, scope: Scope, definition: Step): readonly ElementRun[] | string | undefined {
  const { shards, broadcast } = definition;
  if (shards !== undefined) return Array.from({ length: shards.count }, () => WAITING);
  if (broadcast === undefined) {
    const found = elementsOf(definition, scope.outcomes);
    return typeof found === 'string' ? found : found.map(() => WAITING);
  }
  const nodes = turn.liveWorkers(demandsOf(definition, scope.route)) ?? [];
  if (nodes.length > LIMITS.elements)
    return `${nodes.length} workers match; a broadcast supports at most ${LIMITS.elements}`;
  turn.awaitsWorkers ||= nodes.length === 0;
  return nodes.length === 0 ? undefined : nodes.map((node) => ({ ...WAITING, node }));
}

/** Starts as many pending elements as allowed, and ends the step when none is left. */
export function moveElements(turn: Turn, scope: Scope, definition: Step, step: StepRun): StepRun {
  const { forEach, shards, broadcast } = definition;
  const atOnce = (forEach ?? shards ?? broadcast)?.atOnce ?? 1;
  const scopeOf = scopesOfElements(scope, definition, step);
  const moveOn = (element: ElementRun, index: number): ElementRun => {
    const isSubRun = element.state === 'RUNNING' && element.steps !== undefined;
    return skippedIfLeft(isSubRun ? moveSubRun(turn, scopeOf(index), definition, element) : element);
  };
  const endsAll = (element: ElementRun): boolean => forEach !== undefined && hasFailed(element);
  const elements = withWorkers(turn, scope, definition, step.elements ?? []).map(moveOn);
  let running = elements.filter(({ state }) => state === 'RUNNING').length;
  let isBroken = scope.isStopping || scope.isDoomed || elements.some(endsAll);
  for (const [index, element] of elements.entries()) {
    if (isBroken || turn.started.isFull || running >= atOnce) break;
    if (element.state !== 'PENDING') continue;
    const started = moveOn(startElement(turn, scopeOf(index), definition, element, running > 0), index);
    if (started.state === 'PENDING') break;
    elements[index] = started;
    if (started.state === 'RUNNING') running++;
    isBroken = endsAll(started);
  }
  const isOver = running === 0 && (isBroken || !elements.some(isOpen));
  return isOver ? endElements(turn, scope, definition, { ...step, elements }) : { ...step, elements };
}

function withWorkers(
  turn: Turn,
  scope: Scope,
  definition: Step,
  elements: readonly ElementRun[],
): readonly ElementRun[] {
  const { broadcast } = definition;
  if (broadcast === undefined) return elements;
  const nodes = turn.liveWorkers(demandsOf(definition, scope.route));
  if (nodes === undefined) return elements;
  const live = new Set(nodes);
  return elements.map((element) => followWorker(element, live, broadcast.graceMs, turn));
}

function startElement(
  turn: Turn,
  scope: Scope,
  definition: Step,
  element: ElementRun,
  isConcurrent: boolean,
): ElementRun {
  if (definition.executor.kind === 'workflow') return startSubRun(turn, scope, definition, element, isConcurrent);
  turn.started.add(runOfStep(scope, definition, element, turn.nowMs));
  return { ...element, state: 'RUNNING' };
}

/**
 * Ends a fan-out step once no element is running and no more will start. The elements are kept if a retry, a
 * compensation or an operator needs them.
 */
function endElements({ room }: Turn, scope: Scope, definition: Step, step: StepRun): StepRun {
  const { elements: last = [], ...bare } = step;
  const elements = last.map((element): ElementRun => (isOpen(element) ? { ...element, state: 'UNREACHED' } : element));
  const unfinished = { ...bare, elements };
  const [failure] = failuresAmong(elements);
  if (failure !== undefined) {
    const broken = elements.indexOf(failure);
    const reason = `${nameOfElement(definition, elements, broken)}: ${failure.reason}`;
    const executionId = definition.executor.kind === 'workflow' ? '' : stepRunId(scope.id, String(broken + 1));
    return { ...unfinished, state: 'FAILED', reason, executionId };
  }
  if (last.some(isOpen)) return { ...unfinished, state: 'CANCELLED', reason: ENDED_BEFORE };
  const left = elements.filter(({ state }) => state === 'SKIPPED').length;
  if (left > 0 && left === elements.length)
    return { ...unfinished, state: 'FAILED', reason: 'all its workers have left' };
  const isKept = left > 0 || hasUndo(definition);
  const results = definition.broadcast === undefined ? listOfResults(elements) : resultsByNode(elements);
  return {
    ...(isKept ? step : bare),
    state: 'SUCCEEDED',
    ...(anyKeepsEffects(elements) && { keepsEffects: true }),
    ...room.keep(withinLength(results), isKept ? [] : elements),
  };
}

/** `element 1`, `shard 0` or `worker n1`. */
export function nameOfElement(
  { shards }: Pick<Step, 'shards'>,
  elements: readonly ElementRun[],
  index: number,
): string {
  const node = elements[index]?.node;
  if (node !== undefined) return `worker ${node}`;
  return shards === undefined ? `element ${index + 1}` : `shard ${index}`;
}
