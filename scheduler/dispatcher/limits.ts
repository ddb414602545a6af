import type { KeyValue } from '../../protocols/coordinator/index.js';
import type { Part, Settled } from '../../protocols/recipes/client/client.js';
import { entriesOf, type Change } from '../../protocols/recipes/client/mirror.js';
import type { StartLimit } from '../definitions/start-limit.js';
import { KEYS, lastPartOf, workPrefix } from '../store/keys.js';
import { foundIn } from '../store/operations.js';
import { mayHaveLimit } from '../store/packed-execution.js';
import { decodePlaced, placeIn, type Placed } from '../store/places.js';
import { countProbe, untilProbeMs } from './breakers/circuits.js';
import { knowsBreakers } from './breakers/stored.js';
import { beginOne, hasBegun, paceOf } from './pace.js';
import { MIRRORS, type DispatcherContext, type DispatcherState, type StartCounts } from './state.js';

/*
 * How many executions run under each limit. All that count lie with their workers in the store, and only the dispatcher
 * puts them there: so whoever takes over counts what he finds, and from then on what he gives out himself. What he is
 * giving out counts from before it is sent until the copy of the store shows what became of it.
 */

/** The limit of an execution in its place. Most have none, so no more of the record is looked at. */
export function limitOf(entry: KeyValue): StartLimit | undefined {
  const { value } = entry;
  if (typeof value === 'string')
    return mayHaveLimit(value) ? decodePlaced(entry)?.value.execution.task.limit : undefined;
  return (value as Partial<Placed> | null)?.execution?.task.limit;
}

/** How long until another one may begin: 0 for now, Infinity for when something has ended or begun. */
export function untilMayStartMs({ starts }: DispatcherState, limit: StartLimit, nowMs: number): number {
  const { key, atOnce = Infinity } = limit;
  if ((starts.running.get(key)?.size ?? 0) >= atOnce) return Infinity;
  const pace = paceOf(limit);
  if (pace === undefined) return 0;
  // What the last dispatcher gave out nobody has counted: it may have been as much as is allowed.
  const lastMs = starts.begun.get(key)?.times.at(-pace.count) ?? starts.sinceMs;
  return Math.max(0, lastMs + pace.everyMs - nowMs);
}

/** The same as far as the breaker of a limit has a say. */
export function untilBreakerLetsMs(context: DispatcherContext, state: DispatcherState, limit: StartLimit): number {
  const { key, breaker, atOnce = Infinity } = limit;
  if (breaker === undefined) return 0;
  const { circuits, unread } = state.breakers;
  const underWay = (state.starts.running.get(key)?.size ?? 0) + (unread.get(key) ?? 0);
  if (!knowsBreakers(context, state, key) || underWay >= atOnce) return Infinity;
  return untilProbeMs(circuits.get(key), breaker, underWay, context.nowMs());
}

/** To be called before it is sent. Answers whether its limit has a rate or a breaker. */
export function countStart(
  { starts, breakers }: DispatcherState,
  entry: KeyValue,
  worker: string,
  part: Part,
  nowMs: number,
): boolean {
  const limit = limitOf(entry);
  if (limit === undefined) return false;
  const limitKey = limit.key;
  const pace = paceOf(limit);
  if (pace !== undefined) beginOne(starts, limitKey, pace);
  const executionId = lastPartOf(entry.key);
  starts.starting.set(executionId, { limitKey, worker, shownFrom: 0, part });
  countRunning(starts, limitKey, executionId);
  if (limit.breaker !== undefined) countProbe(breakers.circuits, limitKey, nowMs);
  return (pace ?? limit.breaker) !== undefined;
}

function countRunning({ running }: StartCounts, limitKey: string, executionId: string): void {
  const ofKey = running.get(limitKey) ?? new Set<string>();
  running.set(limitKey, ofKey.add(executionId));
}

/**
 * What is to be sent again, since it may yet take effect: whoever of the two is carried out, the execution runs once, and
 * then it is known.
 */
export function unsettledStart({ starts }: DispatcherState, executionId: string, settled: Settled): Part | undefined {
  const isUnsettled = settled.kind === 'failed' && settled.mayHaveHappened;
  return isUnsettled ? starts.starting.get(executionId)?.part : undefined;
}

/** It is known how the transaction ended that gave an execution out: it has taken effect, or never will. */
export function startSettled(
  state: DispatcherState,
  executionId: string,
  settled: Settled,
  nowMs: number,
): readonly string[] {
  const start = state.starts.starting.get(executionId);
  if (start === undefined) return [];
  start.shownFrom = settled.kind === 'failed' ? 1 : settled.kind === 'done' ? settled.revision : workingSince(settled);
  const isPaced = hasBegun(state.starts, start.limitKey, nowMs);
  return [...startsShown(state), ...(isPaced ? [start.limitKey] : [])];
}

/** An earlier try may have taken effect, though its answer was lost. */
function workingSince({ results }: Extract<Settled, { kind: 'lost' }>): number {
  const [sign] = results.map(foundIn);
  const isAtWork = sign !== undefined && placeIn(sign)?.startsWith(KEYS.work) === true;
  return isAtWork ? sign.modRevision : 1;
}

/** Keeps count of what the copy of the store shows. Answers the limits under which fewer run than before. */
export function countShown(state: DispatcherState, changes: readonly Change[]): readonly string[] {
  const { starts } = state;
  const freed: string[] = [];
  for (const { key, before, after } of changes) {
    const executionId = lastPartOf(key);
    const limitKey = limitOf(after ?? before ?? NOTHING)?.key;
    if (limitKey === undefined) continue;
    if (after !== undefined) countRunning(starts, limitKey, executionId);
    // It may be on its way to another worker by now.
    else if (!starts.starting.has(executionId)) freed.push(...forget(starts, limitKey, executionId));
  }
  return [...freed, ...startsShown(state)];
}

const NOTHING: KeyValue = Object.freeze({
  key: '',
  value: null,
  createRevision: 0,
  modRevision: 0,
  version: 0,
  leaseId: '',
});

function startsShown({ starts, store }: DispatcherState): readonly string[] {
  if (starts.starting.size === 0) return [];
  const shown = store.mirrors.get(MIRRORS.work)?.revision ?? 0;
  const work = entriesOf(store, MIRRORS.work);
  const freed: string[] = [];
  for (const [executionId, { limitKey, worker, shownFrom }] of starts.starting) {
    if (shownFrom === 0 || shownFrom > shown) continue;
    starts.starting.delete(executionId);
    if (!work.has(workPrefix(worker) + executionId)) freed.push(...forget(starts, limitKey, executionId));
  }
  return freed;
}

function forget({ running }: StartCounts, limitKey: string, executionId: string): readonly string[] {
  const ofKey = running.get(limitKey);
  if (ofKey?.delete(executionId) !== true) return [];
  if (ofKey.size === 0) running.delete(limitKey);
  return [limitKey];
}
