import { expect, test } from 'vitest';
import { actor } from '../../../runtime/actor/actor.js';
import { addressOf } from '../../../runtime/actor/address.js';
import { messages } from '../../../runtime/schema/schema.js';
import { scenario } from '../../define-scenario.js';
import { noCalendar } from '../../world/probe.fixture.js';
import { runInline } from '../../world/run-inline.js';
import { OtherFuture } from './other-future.js';

const Coin = messages('coin', { toss: {}, heads: {} });

/** Its observations depend on a lossy link, a fault point and the result of simulated work. */
const coin = actor(Coin, {
  init: () => ({}),
  on: {
    toss(context) {
      context.send(addressOf('b', 'coin'), { type: 'heads' });
      if (context.faultPoint('coin.lands')) context.observe({ type: 'fault point' });
      context.startWork('function', null, null);
    },
    heads: (context) => context.observe({ type: 'delivery' }),
  },
  signals: { workDone: (context, _state, _work, result) => void (result.ok && context.observe({ type: 'result' })) },
});

const tosses = scenario({
  name: 'tosses',
  programs: { coin: () => [{ name: 'coin', definition: coin, params: null }] },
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

const half = { at: { ms: 0 }, target: { kind: 'all' }, forMs: 200 } as const;
const faults = [
  { ...half, name: 'loss', fault: 'drop', params: { ppm: 500_000 } },
  { ...half, name: 'point', fault: 'fault-point', params: { point: 'coin.lands', ppm: 500_000 } },
];
const options = { calendar: noCalendar, keepTrace: true };
const { setup, plan } = runInline(tosses, { seed: 3 }, options);
const runCase = { seed: 3, setup, plan: { ...plan, faults } };

function outcomes(type: string, untilUs: number): number {
  const happened = Array.from({ length: 16 }, (_, n) => {
    const hooks = new OtherFuture(tosses, runCase, untilUs, 4 + n).hooks();
    const { trace = [] } = runInline(tosses, runCase, { ...options, ...hooks });
    return trace.some((one) => one.kind === 'observation' && one.record.observation.type === type);
  });
  return new Set(happened).size;
}

test.each(['delivery', 'fault point', 'result'])('a random %s varies only after the switch point', (type) => {
  expect([outcomes(type, 99_000), outcomes(type, 100_000)]).toEqual([2, 1]);
});
