import { FIELDS, fieldValues, type FanOut } from '../../scheduler/model/index.js';
import { requireKnown, withConcurrency } from '../task-options.js';

/**
 * The number of shards, 1 to 1,000. `concurrency` limits how many shards run concurrently: 1 to 100, default 100.
 * `atOnce` is an older name for `concurrency`.
 */
export type Shards = number | { readonly count: number; readonly concurrency?: number; readonly atOnce?: number };

/** Options for running once on every worker. */
export interface BroadcastOptions {
  /** How many workers run the task concurrently, 1 to 100. Default 100. */
  readonly concurrency?: number;
  /** An older name for `concurrency`. */
  readonly atOnce?: number;
  /** A worker that is gone for this many milliseconds is skipped. Default 30,000. */
  readonly graceMs?: number;
}

/** Validates the shards of a task or step, and converts them to the stored form. */
export function shardsOf(shards: Shards): FanOut {
  const given = typeof shards === 'number' ? { count: shards } : shards;
  requireKnown(given, { concurrency: true, ...FIELDS.shards });
  const { count, atOnce } = withConcurrency(given, FIELDS.shards.atOnce);
  return { shards: { count, atOnce: atOnce ?? FIELDS.shards.atOnce.default } };
}

/** Splits the options into the stored form of the broadcast, and the options that are not about it. */
export function broadcastOf<Options extends BroadcastOptions>(
  options: Options,
): readonly [FanOut, Omit<Options, keyof BroadcastOptions>] {
  const given = withConcurrency(options, FIELDS.broadcast.atOnce);
  const { concurrency: _concurrency, atOnce: _atOnce, graceMs: _graceMs, ...others } = given;
  return [{ broadcast: fieldValues(FIELDS.broadcast, given) }, others];
}
