import { expect, test } from 'vitest';
import { actor } from '../../../runtime/actor/actor.js';
import { addressOf } from '../../../runtime/actor/address.js';
import { messages } from '../../../runtime/schema/schema.js';
import { scenario } from '../../define-scenario.js';
import { noCalendar } from '../../world/probe.fixture.js';
import { runInline } from '../../world/run-inline.js';
import { OtherFuture } from './other-future.js';

const Coin = messages('coin', { toss: {}, heads: {}, race: {} });

/** Its observations depend on a lossy link, a fault point, simulated work and the order of two local actors. */
const coin = actor(Coin, {
  init: () => ({}),
  on: {
    toss(context) {
      context.send(addressOf('b', 'coin'), { type: 'heads' });
      if (context.faultPoint('coin.lands')) context.observe({ type: 'fault point' });
      for (const name of ['left', 'right']) context.send(addressOf('a', name), { type: 'race' });
      context.startWork('function', null, null);
    },
    race: (context) => context.observe({ type: 'order' }),
    heads: (context) => context.observe({ type: 'delivery' }),
  },
  signals: { workDone: (context, _state, _work, result) => void (result.ok && context.observe({ type: 'result' })) },
});

const tosses = scenario({
  name: 'tosses',
  programs: { coin: () => ['coin', 'left', 'right'].map((name) => ({ name, definition: coin, params: null })) },
  setup: () => ({
    nodes: ['a', 'b'].map((id) => ({ id, program: 'coin', params: null, role: 'server' as const })),
    workload: [{ atMs: 100, to: 'a/coin', message: { type: 'toss' } }],
  }),
  simulateWork: ({ random }) => ({
    durationMs: 1,
    result:
      random.between(0, 1) === 0 ? { ok: true, value: null } : { ok: false, error: 'tails', mayHaveHappened: false },
  }),
  faultMs: 300,
  healMs: 100,
  faults: 'none',
  properties: {},
});

const options = { calendar: noCalendar, keepTrace: true };
const { setup, plan } = runInline(tosses, { seed: 3 }, options);
const ALWAYS = { at: { ms: 0 }, target: { kind: 'all' }, forMs: 200 } as const;
const LOOP = { loss: 'power', crashes: 3, downMs: 1, upMs: 20 };

test.each([
  ['a lost message', 'delivery', { ...ALWAYS, fault: 'drop', params: { ppm: 500_000 } }],
  ['a cut pair', 'delivery', { ...ALWAYS, at: { ms: 50 }, fault: 'partition-partial', params: { ppm: 500_000 } }],
  ['a fault point', 'fault point', { ...ALWAYS, fault: 'fault-point', params: { point: 'coin.lands', ppm: 500_000 } }],
  ['a crash loop', 'node-crashed', { ...ALWAYS, at: { ms: 50 }, fault: 'crash-loop', params: LOOP }],
  ['simulated work', 'result', undefined],
  ['the order of ready actors', 'order', undefined],
])('%s varies only after the switch point', (_name, type, fault) => {
  const runCase = { seed: 3, setup, plan: { ...plan, faults: fault ? [{ name: 'chance', ...fault }] : [] } };
  const countOutcomes = (untilUs: number): number => {
    const outcomes = Array.from({ length: 16 }, (_, n) => {
      const hooks = new OtherFuture(tosses, runCase, untilUs, 4 + n).hooks();
      const { trace = [] } = runInline(tosses, runCase, { ...options, ...hooks });
      const records = trace.flatMap((one) => (one.kind === 'observation' ? one.record : []));
      const seen = records.filter(({ observation }) => observation.type === type);
      // The time of a delivery varies with the latency in any case.
      return seen.map(({ actor, atUs }) => (type === 'node-crashed' ? atUs : actor)).join();
    });
    return new Set(outcomes).size;
  };
  expect(countOutcomes(40_000)).toBeGreaterThan(1);
  expect(countOutcomes(100_000)).toBe(1);
});
