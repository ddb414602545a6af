import { expect, test } from 'vitest';
import { actor } from '../../../runtime/actor/actor.js';
import { addressOf } from '../../../runtime/actor/address.js';
import { messages } from '../../../runtime/schema/schema.js';
import { scenario } from '../../define-scenario.js';
import { noCalendar } from '../../world/probe.fixture.js';
import { runInline } from '../../world/run-inline.js';
import { explainRun, tryOtherSeeds } from '../index.js';
import { OtherFuture } from './other-future.js';

const Coin = messages('coin', { toss: {}, heads: {}, race: {}, save: {}, saved: {} });

/** Its observations depend on a lossy link, a fault point, simulated work, the disk and the order of two local actors. */
const coin = actor(Coin, {
  init: () => ({}),
  on: {
    toss(context) {
      context.send(addressOf('b', 'coin'), { type: 'heads' });
      if (context.faultPoint('coin.lands')) context.observe({ type: 'fault point' });
      for (const name of ['left', 'right']) context.send(addressOf('a', name), { type: 'race' });
      context.startWork('function', null, null);
    },
    save(context) {
      context.storage.put('side', 'heads');
      context.send(addressOf('a', 'coin'), { type: 'saved' });
    },
    saved: (context) => context.observe({ type: 'saved' }),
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
    workload: [
      { atMs: 60, to: 'a/left', message: { type: 'save' } },
      { atMs: 100, to: 'a/coin', message: { type: 'toss' } },
    ],
  }),
  simulateWork: ({ random }) => ({
    durationMs: 1,
    result:
      random.between(0, 1) === 0 ? { ok: true, value: null } : { ok: false, error: 'tails', mayHaveHappened: false },
  }),
  faultMs: 300,
  healMs: 100,
  faults: 'none',
  properties: {
    always: {
      'heads-arrives': () => {
        let hasArrived = false;
        return {
          observe: ({ observation }) => void (hasArrived ||= observation.type === 'delivery'),
          end: () => (hasArrived ? undefined : 'heads did not arrive'),
        };
      },
    },
  },
});

const options = { calendar: noCalendar, keepTrace: true };
const { setup, plan } = runInline(tosses, { seed: 3 }, options);
const ALWAYS = { at: { ms: 0 }, target: { kind: 'all' }, forMs: 200 } as const;
const LOOP = { loss: 'power', crashes: 3, downMs: 1, upMs: 20 };
const PARTITION = { ...ALWAYS, at: { ms: 50 }, fault: 'partition-partial', params: { ppm: 500_000 } };

test.each([
  ['a lost message', 'delivery', { ...ALWAYS, fault: 'drop', params: { ppm: 500_000 } }],
  ['a cut pair', 'delivery', PARTITION],
  ['a fault point', 'fault point', { ...ALWAYS, fault: 'fault-point', params: { point: 'coin.lands', ppm: 500_000 } }],
  ['a crash loop', 'node-crashed', { ...ALWAYS, at: { ms: 50 }, fault: 'crash-loop', params: LOOP }],
  ['the latency of a disk', 'saved', undefined],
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
      return seen.map(({ actor, atUs }) => (['node-crashed', 'saved'].includes(type) ? atUs : actor)).join();
    });
    return new Set(outcomes).size;
  };
  expect(countOutcomes(40_000)).toBeGreaterThan(1);
  expect(countOutcomes(100_000)).toBe(1);
});

test('the pairs of a partial partition vary from its own event, which may be the first', () => {
  const runCase = { seed: 3, setup, plan: { ...plan, faults: [{ name: 'f', ...PARTITION }] } };
  const execute = (spec, settings) => runInline(tosses, spec, { ...options, ...settings });
  const [target] = execute(runCase, {}).violations;
  const [first] = explainRun(tosses, runCase, target, execute)!.story.events;
  expect(first).toMatchObject({ kind: 'fault', atUs: 50_000 });
  const [{ failed, tried }] = [...tryOtherSeeds(tosses, runCase, target, [first.atUs], execute)].at(-1)!;
  expect(failed).toBeLessThan(tried);
});

test('a run with a seed offset is unchanged before the switch point, and every other seed changes it afterwards', () => {
  const runCase = { seed: 3, setup, plan: { ...plan, processes: { seedOffset: 5 } } };
  const deliveryUs = (hooks) =>
    runInline(tosses, runCase, { ...options, ...hooks }).trace!.find(
      (one) => one.kind === 'observation' && one.record.observation.type === 'delivery',
    ).record.atUs;
  const deliveriesFrom = (untilUs: number): number[] => {
    const times: number[] = [];
    const execute = (_spec, hooks) => void times.push(deliveryUs(hooks));
    Array.from(tryOtherSeeds(tosses, runCase, { property: 'heads-arrives' }, [untilUs], execute));
    return times;
  };
  expect(deliveriesFrom(200_000)).toEqual(Array(8).fill(deliveryUs({})));
  expect(deliveriesFrom(0)).not.toContain(deliveryUs({}));
});
