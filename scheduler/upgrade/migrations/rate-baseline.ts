import { LIMITS } from '../../model/limits.js';
import { KEYS } from '../../store/keys.js';
import { isPresent, put } from '../../store/operations.js';
import type { Migration } from './migration.js';

/**
 * Before cluster version 12, the dispatcher did not store when a run last started under a rate limit. If the store has
 * had such a dispatcher, this migration assumes that every rate limit was used just now. Its marker holds that time.
 */
export const rateBaseline: Migration = Object.freeze<Migration>({
  name: 'rate-baseline',
  marker: KEYS.rateBaseline,
  prefixes: [],
  putMarker: (context) => ({
    kind: 'txn',
    compare: [isPresent(KEYS.dispatcher)],
    then: [put(KEYS.rateBaseline, { startedMs: Math.floor(context.wallMs()), everyMs: LIMITS.perMs })],
    else: [put(KEYS.rateBaseline, { startedMs: 0, everyMs: 0 })],
  }),
});
