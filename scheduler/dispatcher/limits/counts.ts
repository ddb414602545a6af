import type { Part } from '../../../protocols/recipes/client/client.js';
import { namespaceOf } from '../../model/namespaces/names.js';
import type { TaskDefinition } from '../../model/task.js';
import { addTo } from '../base-state.js';
import type { Continuation } from '../messages.js';

/** The runs that count against concurrency limits. */
export interface Counts {
  /**
   * Maps each limit, namespace or shard key to its active run ids and their reference counts. A run gets one reference
   * from each of these: an assignment in flight, a reserved slot, a watch cache entry.
   */
  readonly running: Map<string, Map<string, number>>;
  /** Assignments that may not have reached the watch cache of assigned runs yet, by run id. */
  readonly starting: Map<string, Starting>;
  /** Caches the limit keys of each assigned run, so that the run is decoded only once. */
  shown: Map<string, readonly string[]>;
}

/** An assignment that counts against a limit. */
interface Starting {
  /** All limit keys that the run counts against. `pacedKeys` are the ones with a rate limit. */
  readonly keys: readonly string[];
  readonly pacedKeys: readonly string[];
  /**
   * This entry is removed when the watch cache of assigned runs reaches this revision. 0 while the write is in flight.
   */
  shownFrom: number;
  /** True if a copy of the transaction may have committed without a response. */
  isInDoubt: boolean;
  /** The assignment's transaction. It is resent until its outcome is known. */
  readonly part: Part<Continuation>;
}

export function newCounts(): Counts {
  return { running: new Map(), starting: new Map(), shown: new Map() };
}

export function renewCounts(counts: Counts): void {
  counts.shown = new Map(counts.shown);
}

export function runningUnder({ running }: Counts, key: string): number {
  return running.get(key)?.size ?? 0;
}

export function countRunning({ running }: Counts, keys: readonly string[], runId: string): void {
  for (const key of keys) {
    const ofKey = running.get(key) ?? new Map<string, number>();
    addTo(ofKey, runId, 1);
    running.set(key, ofKey);
  }
}

/** Drops one reference to a run. Returns the limit keys whose count has dropped as a result. */
export function forgetRunning({ running }: Counts, keys: readonly string[], runId: string): readonly string[] {
  const freed: string[] = [];
  for (const key of keys) {
    const ofKey = running.get(key);
    if (ofKey === undefined) continue;
    if (addTo(ofKey, runId, -1) === 0) freed.push(key);
    if (ofKey.size === 0) running.delete(key);
  }
  return freed;
}

/*
 * A shard moves to a new worker only when no other worker is running attempts of that shard. The attempts are counted
 * in the same way as for a concurrency limit, in total and per worker, so a new dispatcher can rebuild the counts from
 * the store.
 */

/** Returns two counter keys for a sharded task: one for all of the shard's attempts, one for those on this worker. */
export function shardKeys({ id, route }: TaskDefinition, worker: string): readonly string[] {
  if (route?.shard === undefined) return [];
  const gate = `shard/${namespaceOf(id)}/${JSON.stringify(route.shard)}`;
  return [gate, `${gate}/${worker}`];
}

/** If a worker other than `owner` is still running attempts of the task's shard, returns the key to wait on. */
export function findShardGate({ running }: Counts, task: TaskDefinition, owner: string): string | undefined {
  const keys = shardKeys(task, owner);
  const [inAll = 0, atOwner = 0] = keys.map((key) => running.get(key)?.size);
  return inAll > atOwner ? keys[0] : undefined;
}
