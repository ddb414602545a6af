import { describe, expect, it } from 'vitest';
import { triedSeeds } from '../../../sim/hunt/tried-seeds.fixture.js';
import { BUILT_IN_NAMES, builtInReference } from '../../../props/built-in-scenarios.js';
import { warnOfBug } from '../../../runtime/actor/turn.js';
import { actor, messages, t, type Context } from '../../../runtime/index.js';
import { createCalendar } from '../../../runtime/node/calendar.js';
import { TurnCapture } from '../../../sim/explanation/index.js';
import { runInline, scenario, type RunSpec, type Scenario } from '../../../sim/index.js';
import { loadScenario } from '../../../sim/loading/load-scenario.js';
import { prepareRun } from '../../../sim/world/inputs/prepared-run.js';
import { packPageData, unpackPageData } from '../file/page-data.js';
import { findDivergence } from '../timeline/divergence.js';
import { addressOf, findStep, NO_EVENT } from '../timeline/timeline.js';
import { addFault, messageFault } from './plan-edits.js';
import { RecordedRun } from './recorded-run.js';

function record(given: Scenario, spec: RunSpec = { seed: 1 }) {
  const { setup, plan } = prepareRun(given, spec);
  const run = new RecordedRun(given, { runCase: { ...spec, setup, plan }, maxSteps: undefined, property: undefined });
  run.runToEnd();
  return { run, ...run.show() };
}

/**
 * Node `a` sends the numbers 1 to 4 to node `b` from one handler call. Node `b` appends `keep(n)` to a list. Its state
 * holds two references to that list.
 */
function burst(keep = (n: number) => n): Scenario {
  const definition = actor(messages('burst', { go: {}, fire: {}, number: { n: t.int } }), {
    init() {
      const got: number[] = [];
      return { got, alias: got };
    },
    on: {
      go: (context) => context.setTimer('fire', 0.5, { type: 'fire' }),
      fire: (context) => [1, 2, 3, 4].forEach((n) => context.send('b/x', { type: 'number', n })),
      number: (_context, state, { n }) => void state.alias.push(keep(n)),
    },
  });
  return scenario({
    name: 'burst',
    programs: { node: () => [{ name: 'x', definition, params: null }] },
    setup: () => ({
      nodes: ['a', 'b'].map((id) => ({ id, program: 'node', params: null, role: 'server' })),
      workload: [{ atMs: 100, to: 'a/x', message: { type: 'go' } }],
    }),
    faultMs: 200,
    healMs: 100,
    faults: 'none',
    properties: {},
  });
}

// If ORRERY_SEEDS is set, every built-in scenario is run to its end.
const isThorough = process.env['ORRERY_SEEDS'] !== undefined;

describe.each(isThorough ? BUILT_IN_NAMES : ['runtime', 'scheduler-raft'])('a recorded run of %s', (name) => {
  it.each(triedSeeds(1))(
    'has the same fingerprint and states as a plain run when stepping backwards: seed %i',
    async (seed) => {
      const given = await loadScenario(builtInReference(name)!);
      const spec = isThorough ? { seed } : { seed, cutAtMs: 3000 };
      const { run, ...shown } = record(given, spec);
      const turns = run.search('turn').filter((_, index, all) => index % Math.ceil(all.length / 40) === 0);
      const capture = new TurnCapture(new Set(turns.map((event) => addressOf(shown.timeline, event))));
      expect(shown.fingerprint).toBe(
        runInline(given, spec, { calendar: createCalendar(), ...capture.hooks(given) }).fingerprint,
      );
      const seen = [...capture.states].filter(([, { after }]) => after !== undefined).reverse();
      expect(seen.length).toBeGreaterThan(10);
      for (const [step, { after }] of seen)
        expect(run.inspect(findStep(shown.timeline, step)).held?.state, step).toEqual(after);
      const unpacked = unpackPageData(new Uint8Array(packPageData({ title: name, axis: 'time', run: shown })));
      expect(unpacked.run).toEqual(shown);
    },
  );
});

describe('a burst of messages', () => {
  const original = record(burst());
  const arrivalsUs = ({ run, timeline }: typeof original) =>
    [1, 2, 3, 4].map((n) => timeline.atUs[run.search(`turn n=${n}`)[0]!]);
  const withFault = (n: number, delayMs?: number) => {
    const event = original.run.search(`n=${n}`)[0]!;
    const { occurrence } = original.run.inspect(event);
    const message = { from: 'a', to: 'b', type: 'number', occurrence, sentAtUs: original.timeline.sinceUs[event]! };
    return {
      event,
      ...record(burst(), { seed: 1, plan: addFault({ faults: [] }, messageFault(message, 1000, delayMs)) }),
    };
  };

  it.each([1, 2, 3, 4])('drops only message %i and keeps its payload', (n) => {
    const changed = withFault(n);
    expect(arrivalsUs(changed)).toEqual(arrivalsUs(original).with(n - 1, undefined));
    expect(changed.run.search('lost').map((event) => changed.run.inspect(event).contents)).toEqual([
      { type: 'number', n },
    ]);
  });

  it.each([1, 2, 3, 4])('delays only message %i by 5 ms and diverges there', (n) => {
    const changed = withFault(n, 5);
    expect(arrivalsUs(changed)).toEqual(arrivalsUs(original).with(n - 1, arrivalsUs(original)[n - 1]! + 5000));
    expect(findDivergence(original.timeline, changed.timeline)).toBe(changed.event);
  });

  it('does not diverge from itself', () => {
    expect(findDivergence(original.timeline, record(burst()).timeline)).toBe(NO_EVENT);
  });

  it('traces the cause back through the timer to the request', () => {
    const { run, timeline } = original;
    expect(addressOf(timeline, run.cause(run.cause(findStep(timeline, 'b:4'))))).toBe('a:1');
  });

  it('shows a change to a shared object under both of its paths', () => {
    const { turn } = original.run.inspect(findStep(original.timeline, 'b:2'));
    expect(turn?.changes.map(({ path }) => path)).toEqual(['got.1', 'alias.1']);
  });

  it('shows the error that a turn threw', () => {
    const { run, timeline } = record(
      burst(() => {
        throw new RangeError('too many');
      }),
    );
    expect(run.inspect(findStep(timeline, 'b:1')).turn?.calls).toMatchObject([
      { name: 'throws', args: ['RangeError: too many'] },
    ]);
  });

  it('throws instead of showing a wrong state if a handler uses an outside variable', () => {
    let count = 0;
    const { run, timeline } = record(burst(() => ++count));
    expect(() => run.inspect(findStep(timeline, 'b:1'))).toThrow(/outside its state/);
  });
});

describe('a restart', () => {
  const Counter = messages('counter', { add: {}, fail: {} });
  type Store = (context: Context<never>, state: { n: number }) => void;
  const counter = (store: Store, more = {}) =>
    actor(Counter, {
      init: () => ({ n: 0 }),
      ...more,
      on: {
        add: (context, state) => (state.n++, store(context, state)),
        fail() {
          throw new Error('failed');
        },
      },
    });
  const definitions = {
    recovering: counter((context, { n }) => context.storage.put('n', n), {
      recover: ({ cells }) => ({ n: cells.get('n') }),
    }),
    saving: counter((context, state) => context.save(state)),
    forgetting: counter(() => {}),
  };
  const names = Object.keys(definitions);
  const sent = (atMs: number, type: string) => names.map((name) => ({ atMs, to: `a/${name}`, message: { type } }));
  const crash = {
    name: 'c',
    fault: 'crash',
    at: { ms: 200 },
    forMs: 50,
    target: { kind: 'node', node: 'a' },
    params: {},
  };
  const { run } = record(
    scenario({
      name: 'restarts',
      programs: { node: () => names.map((name) => ({ name, definition: definitions[name], params: null })) },
      setup: () => ({
        nodes: [{ id: 'a', program: 'node', params: null, role: 'server' }],
        workload: [...sent(100, 'add'), ...sent(400, 'fail')],
      }),
      faultMs: 500,
      healMs: 100,
      faults: 'none',
      properties: {},
    }),
    { seed: 1, plan: { faults: [crash] } },
  );

  it.each(['node-started', 'actor-restarted'])(
    'says at %s where each state came from, without a later step',
    (type) => {
      expect(run.search(type).flatMap((event) => run.inspect(event).restarts)).toMatchObject([
        { actor: 'recovering', by: 'recover', stored: { cells: new Map([['n', 1]]) } },
        { actor: 'saving', by: 'save' },
        { actor: 'forgetting', by: 'init' },
      ]);
    },
  );
});

it('a recorded run fails at a bug that an actor warns of, such as replicas that differ', () => {
  const definition = actor(messages('suspicious', { go: {} }), {
    init: () => null,
    on: { go: (context) => warnOfBug(context, 'differs', 'the replicas differ') },
  });
  const { summary } = record({ ...burst(), programs: { node: () => [{ name: 'x', definition, params: null }] } });
  expect(summary).toContain('the replicas differ');
});
