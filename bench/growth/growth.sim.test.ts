import { describe, expect, it } from 'vitest';
import { actor } from '../../runtime/actor/actor.js';
import { messages } from '../../runtime/schema/schema.js';
import { runLong } from './long-run.js';
import { findGrowth, isGrowing, seriesOf } from './trend.js';

/**
 * Matches fields that are bounded but take hours of simulated time to reach their bound, so they would look like leaks
 * in this short test. Only `npm run bench -- growth` checks them. For example, the store keeps its last 10,000 events and
 * requests.
 */
const STILL_FILLING =
  /^disk|^dispatcher\.state\.leadership\.rates\.recent|^coordinator\.state\.store|^raft\.(\w+\.snapshot|state\.replica\.(requests|machine\.(history|changeBytes|past|superseded)))/;

const hoarder = actor(messages('hoarder', { more: {} }), {
  init: () => ({ seen: new Set<string>() }),
  start: (context) => context.send(context.self, { type: 'more' }),
  on: {
    more(context, state) {
      state.seen.add(context.uniqueId());
      context.setTimer(context.uniqueId(), 1e9, { type: 'more' });
      context.setTimer('more', 20_000, { type: 'more' });
    },
  },
});

describe('growth', () => {
  it('is distinguished from the sawtooth of log compaction', () => {
    const sawtooth = Array.from({ length: 48 }, (_, n) => 1000 + 300 * (n % 5));
    expect(isGrowing(sawtooth)).toBe(false);
    expect(isGrowing(sawtooth.map((size, n) => size + 20 * n))).toBe(true);
  });

  it('is found in a leaking actor, and not in the scheduler', () => {
    const wanted = { forMs: 1_200_000, submitEveryMs: 5000, kept: 5, samples: 24, faultEverySamples: 12 };
    const { samples, effects, result } = runLong(wanted, () => undefined, [
      { name: 'hoarder', definition: hoarder, params: null },
    ]);
    expect(result.violations).toEqual([]);
    expect(effects).toBeGreaterThan(150);
    const growing = findGrowth(seriesOf(samples)).filter((name) => !STILL_FILLING.test(name));
    expect(growing).toEqual(['hoarder.state.seen', 'hoarder.timers', 'timers']);
  });
});
