import type { Operation } from '../../../protocols/coordinator/index.js';
import { readStore, transact, type Outcome } from '../../../protocols/recipes/client/client.js';
import { assert } from '../../../runtime/assert.js';
import { decode, openBreakersType } from '../../model/run/records.js';
import { observe, type BreakerChanged } from '../../observations.js';
import { KEYS } from '../../store/keys.js';
import { foundIn, isUnchanged, put } from '../../store/operations.js';
import type { DispatcherContext } from '../messages.js';
import { releaseQueues } from '../queues/heads.js';
import type { LeaderState } from '../state.js';
import { closeIdle, IDLE_MS, openKeysOf } from './circuits.js';

/*
 * Open circuit breakers are listed in the store, so they stay open when the dispatcher changes. A dispatcher reads the
 * list when it first sees a task with a breaker. Clusters without breakers therefore pay almost nothing.
 */

const READ_OPEN_BREAKERS: readonly Operation[] = Object.freeze([{ kind: 'get', key: KEYS.openBreakers }]);
const RETRY_MS = 500;

/**
 * Whether the list of open breakers has been read. If not, starts reading it. The limit's queues wait for the result.
 */
export function knowsBreakers(context: DispatcherContext, state: LeaderState, limitKey: string): boolean {
  const { revision, waiting } = state.leadership.breakers;
  if (revision !== null) return true;
  if (waiting.size === 0) readStore(context, state.store, READ_OPEN_BREAKERS, { kind: 'read-breakers' });
  waiting.add(limitKey);
  return false;
}

export function breakersRead(context: DispatcherContext, state: LeaderState, settled: Outcome): void {
  if (settled.kind === 'failed') return readStore(context, state.store, READ_OPEN_BREAKERS, { kind: 'read-breakers' });
  const { breakers, queues, sinceMs } = state.leadership;
  const [entry] = settled.results.map(foundIn);
  const open = (entry && decode(openBreakersType, entry)?.value) ?? [];
  // Restart each pause, because the previous dispatcher may have started a probe attempt just before the failover.
  for (const limitKey of open) breakers.circuits.set(limitKey, { failures: 0, pausedMs: sinceMs });
  breakers.revision = entry?.modRevision ?? 0;
  releaseQueues(queues, [...breakers.waiting]);
  breakers.waiting.clear();
}

/** Call periodically. Eventually reads the list of open breakers even if no task with a breaker has been seen. */
export function closeIdleBreakers(context: DispatcherContext, state: LeaderState): void {
  const { counts, breakers, sinceMs } = state.leadership;
  const nowMs = context.nowMs();
  if (nowMs - sinceMs <= IDLE_MS || !knowsBreakers(context, state, '')) return;
  const changes = closeIdle(breakers.circuits, nowMs, (key) => counts.running.has(key) || breakers.unread.has(key));
  breakersChanged(context, state, changes);
}

/**
 * When `closeIdleBreakers` can next close a breaker (monotonic), or Infinity. Starts reading the list of open breakers
 * if necessary. A breaker with an attempt in flight is skipped, because the end of that attempt triggers a check.
 */
export function nextIdleBreakerMs(context: DispatcherContext, state: LeaderState): number {
  if (!knowsBreakers(context, state, '')) return Infinity;
  const { counts, breakers } = state.leadership;
  const idle = [...breakers.circuits].filter(([key]) => !counts.running.has(key));
  return Math.min(...idle.map(([, { pausedMs }]) => (pausedMs ?? Infinity) + IDLE_MS));
}

export function breakersChanged(
  context: DispatcherContext,
  state: LeaderState,
  changes: readonly BreakerChanged[],
): void {
  if (changes.length === 0) return;
  for (const change of changes) context.observe(change);
  state.leadership.breakers.hasChanged = true;
  storeBreakers(context, state);
}

/** Stores the list of open breakers if it has changed. Only one write is in flight at a time. */
export function storeBreakers(context: DispatcherContext, { store, leadership }: LeaderState): void {
  const { breakers, guard } = leadership;
  if (breakers.revision === null || breakers.isStoring || !breakers.hasChanged) return;
  breakers.isStoring = true;
  breakers.hasChanged = false;
  const open = openKeysOf(breakers.circuits);
  // A write that timed out may still arrive, and must not overwrite a later one.
  const compare = [guard, isUnchanged(KEYS.openBreakers, breakers.revision)];
  const transaction = { compare, then: [put(KEYS.openBreakers, open)], else: READ_OPEN_BREAKERS };
  transact(context, store, transaction, { kind: 'store-breakers', open });
}

export function breakersStored(
  context: DispatcherContext,
  state: LeaderState,
  open: readonly string[],
  settled: Outcome,
): void {
  const { breakers } = state.leadership;
  assert(breakers.isStoring, 'only one write of the open breakers is in flight');
  breakers.isStoring = false;
  if (settled.kind === 'done') {
    breakers.revision = settled.revision;
    observe(context, { type: 'breakers-stored', open });
    return storeBreakers(context, state);
  }
  if (settled.kind === 'lost') breakers.revision = settled.results.map(foundIn)[0]?.modRevision ?? 0;
  breakers.hasChanged = true;
  context.setTimer('breakers', RETRY_MS, { type: 'store-breakers' });
}
