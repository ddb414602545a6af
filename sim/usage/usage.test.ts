import { describe, expect, it } from 'vitest';
import { actor } from '../../runtime/actor/actor.js';
import type { ObservedRecord } from '../../runtime/actor/observation.js';
import { messages } from '../../runtime/schema/schema.js';
import { builtInScenario, scenario } from '../define-scenario.js';
import type { PlannedFault } from '../faults/plan.js';
import { explore, type Exploration, type ExploreOptions } from '../hunt/explore.js';
import type { EndOfRun, Monitor } from '../properties/property.js';
import { checksInSet } from '../properties/property-set.js';
import { Usage } from '../properties/usage.js';
import type { NodePlan, Scenario, SwarmOptions } from '../scenario.js';
import { expectationsOf } from './expectations.js';
import { isVacuous } from './findings.js';
import { findingsOf } from './hunt-findings.js';
import { sampleSetups } from './sample-setups.js';

const account = actor(messages('bank', { take: {} }), {
  init: () => ({ balance: 0 }),
  on: {
    take(context, state) {
      if (!context.faultPoint('skip-booking')) state.balance -= 5;
      context.observe({ type: 'moved', balance: state.balance });
      context.observe({ type: 'audited' });
    },
  },
});

function bank(change: Partial<Scenario>, roles: readonly NodePlan['role'][] = ['server']): Scenario {
  return {
    name: 'bank',
    programs: { bank: () => [{ name: 'account', definition: account, params: null }] },
    setup: () => ({
      nodes: roles.map((role, index) => ({ id: `n${index + 1}`, program: 'bank', params: null, role })),
      workload: [{ atMs: 150, to: 'n1/account', message: { type: 'take' } }],
    }),
    faultMs: 100,
    healMs: 100,
    faults: 'none',
    properties: {},
    ...change,
  };
}

const run = (scenario: Scenario, options: ExploreOptions = {}): Promise<Exploration> =>
  explore(scenario, { seeds: 10, isGuarded: false, ...options });

/** The names that the user would have to accept. */
const failuresOf = async (scenario: Scenario, options: ExploreOptions = {}): Promise<readonly string[]> => {
  const { findings = [] } = await run(scenario, options);
  return [...new Set(findings.filter(({ isFailure }) => isFailure).map(({ name }) => name))];
};

const crashOf = (node: string, name = 'kill'): PlannedFault => ({
  name,
  fault: 'crash',
  at: { ms: 10 },
  target: { kind: 'node', node },
  forMs: 20,
  params: {},
});

describe('exemptions', () => {
  const counting = (counts: () => unknown): Scenario =>
    bank({ properties: { always: { fast: () => ({ end: () => undefined, exemptionCounts: counts }) as Monitor } } });

  it('cause a warning only if no run checked an item', async () => {
    let runs = 0;
    const counts = (): unknown => ({
      crash: { checked: 0, excused: 2 },
      pause: { checked: Number(++runs === 3), excused: 2 },
      unused: { checked: 0, excused: 0 },
    });
    expect((await run(counting(counts))).warnings).toEqual([
      'property always.fast excused everything that it saw: "crash"',
    ]);
  });

  it.each([
    [{ crash: 3 }, 'returned 3 for "crash"'],
    [{ crash: null }, 'returned null for "crash"'],
    [{ checked: 0, excused: 1 }, 'under the name of each exemption'],
    [undefined, 'returned undefined;'],
    [7, 'returned 7;'],
  ])('must not be %j', async (counts, message) => {
    const { failure } = await run(counting(() => counts));
    expect(failure?.result.violations[0]?.message).toContain(message);
    expect(failure?.result.violations[0]?.message).toMatch(/excused: 1 } }$/);
  });
});

describe('faults', () => {
  it.each<[string, Scenario['faults'], number, string]>([
    ['one server', { faults: ['crash'] }, 1, 'which is 0 of 1'],
    ['two servers', { alsoFaults: ['pause'] }, 2, 'which is 0 of 2'],
    ['maxDown 0', { oftenOnly: ['crash-loop'], maxDown: 0 }, 3, 'maxDown is 0'],
    ['maxDiskLost 0', { faults: ['wipe'], maxDiskLost: 0 }, 3, 'maxDiskLost is 0'],
    ['maxFaults 0', { faults: ['drop'], maxFaults: 0 }, 3, 'maxFaults is 0'],
    ['a scripted crash', { faults: [], scripted: () => [crashOf('n1')] }, 1, 'which is 0 of 1'],
    ['a second scripted crash', { faults: [], scripted: () => [crashOf('n1'), crashOf('n2', 'b')] }, 3, '1 of 3'],
    ['a crash of all', { faults: [], scripted: () => [{ ...crashOf(''), target: { kind: 'all' } }] }, 3, '3 or more'],
  ])('are ruled out by the budget: %s', async (_, faults, servers, reason) => {
    const { ruledOut } = await run(bank({ faults }, Array<'server'>(servers).fill('server')));
    expect(ruledOut).toEqual([expect.objectContaining({ reason: expect.stringContaining(reason) })]);
  });

  it('get no warning if the budget excludes them and the scenario does not name them', async () => {
    const neverInjected = async (faults: Scenario['faults']): Promise<string | undefined> => {
      const { warnings } = await run(bank({ faults }, ['server', 'server', 'server']), { seeds: 1 });
      return warnings?.find((warning) => warning.startsWith('faults never injected'));
    };
    expect(await neverInjected({})).toMatch(/-rot/);
    expect(await neverInjected({ maxDiskLost: 0 })).not.toMatch(/-rot/);
  });

  it('get no warning if the cluster is too small for them and the scenario does not name them', async () => {
    const warningsOn = async (servers: number) =>
      (await run(bank({ faults: {} }, Array<'server'>(servers).fill('server')), { seeds: 1 })).warnings?.join();
    expect(await warningsOn(3)).toContain('partition-ring');
    expect(await warningsOn(2)).not.toContain('partition-ring');
  });

  it('are counted by kind', async () => {
    const { faults, ruledOut, warnings } = await run(bank({}), { plan: { faults: [crashOf('n1')] } });
    expect([faults, ruledOut, warnings]).toEqual([{ crash: { count: 10, seeds: 10 } }, [], []]);
  });

  it('are not ruled out if other seeds generate a larger cluster', async () => {
    const [small, large] = [bank({}), bank({}, ['server', 'server', 'server'])];
    const setup: Scenario['setup'] = (random) => (random.between(0, 9) === 0 ? large : small).setup(random, {});
    expect((await run(bank({ faults: { faults: ['crash'] }, setup }), { seeds: 1 })).ruledOut).toEqual([]);
  });

  it.each<[Scenario['faults'], readonly NodePlan['role'][], string]>([
    [{}, ['server'], 'no server can crash'],
    [{ faults: ['crash'] }, ['server', 'store'], 'no server can crash'],
    [{ faults: ['partition'] }, ['server'], 'faults never injected: partition'],
    [{ faults: ['fault-point'], faultPoints: ['skip-boking'] }, ['server'], '(did you mean "skip-booking"?)'],
    [{ faults: ['slow-node'], faultPoints: ['skip-booking'] }, ['server'], 'faultPoints has no effect'],
    [{ faults: ['slow-node'], reactTo: ['movd'] }, ['server'], 'observations that no run emitted: "movd"'],
    [{ faults: ['slow-node'], reactToMessages: ['tak'] }, ['server'], 'between nodes: "tak"'],
  ])('get a warning: %j on %j', async (faults, roles, warning) => {
    const { warnings, ruledOut } = await run(bank({ faults }, roles));
    expect([warnings, ruledOut]).toEqual([expect.arrayContaining([expect.stringContaining(warning)]), []]);
  });
});

describe('a hunt', () => {
  const three = ['server', 'server', 'server'] as const;
  const onTypo = { ...crashOf('n1', 'late'), at: { on: 'audited', occurrence: 9 } };

  it.each<[Scenario['faults'], readonly NodePlan['role'][], number, readonly string[]]>([
    [{}, three, 1, []],
    [{}, ['server'], 20, []],
    [{ faults: ['crash', 'pause', 'drop', 'hold', 'slow-node', 'reorder'] }, three, 1, []],
    [{ faults: ['partition'] }, ['server'], 1, ['partition']],
    [{ faults: ['fault-point'] }, ['server'], 1, ['fault-point']],
    [{ faults: ['fault-point'], faultPoints: ['skip-boking'] }, ['server'], 3, ['skip-boking']],
    [{ faults: ['slow-node'], faultPoints: ['skip-booking'] }, ['server'], 3, ['faultPoints']],
    [{ faults: ['slow-node'], reactTo: ['movd'], reactToMessages: ['tak'] }, ['server'], 3, ['movd', 'tak']],
    [{ faults: ['crash'], scripted: () => [onTypo] }, three, 10, ['late']],
  ])('with the faults %j on %j and %i seeds fails on %j', async (faults, roles, seeds, names) => {
    expect(await failuresOf(bank({ faults }, roles), { seeds })).toEqual(names);
    expect(await failuresOf(bank({ faults, accept: names }, roles), { seeds })).toEqual([]);
  });

  it('fails on a misspelt trigger that only some seeds script, if the hunt has such a seed', async () => {
    const misspelt = { ...onTypo, at: { on: 'movd', occurrence: 1 } };
    const scripted: SwarmOptions['scripted'] = (_setup, random) => (random.between(0, 3) === 0 ? [misspelt] : []);
    const sometimes = bank({ faults: { faults: [], scripted } }, three);
    expect(await failuresOf(sometimes, { seeds: 1 })).toEqual([]);
    expect(await failuresOf(sometimes, { seeds: 20 })).toEqual(['late', 'movd']);
  });

  it('fails on a scripted fault that started in no seed, whichever seeds planned it', async () => {
    const seen: number[] = [];
    /** The script of the third seed differs from the others. */
    const failuresWith = (usual: (id: number) => PlannedFault, third: (id: number) => PlannedFault) => {
      const scripted: SwarmOptions['scripted'] = (_setup, random) => {
        const id = random.uint32();
        if (!seen.includes(id)) seen.push(id);
        return [(id === seen[2] ? third : usual)(id)];
      };
      return failuresOf(bank({ faults: { faults: [], scripted } }, three));
    };
    const starts = (id: number): PlannedFault => crashOf('n1', `crash-${id}`);
    const waits = (id: number): PlannedFault => ({ ...onTypo, name: `crash-${id}` });
    expect(await failuresWith(starts, () => onTypo)).toEqual(['late']);
    expect(await failuresWith(waits, starts)).toEqual([]);
    expect(await failuresWith(waits, waits)).toEqual(['crash-*']);
  });

  it('fails on a named kind of fault that a long hunt never drew', () => {
    const expected = expectationsOf(
      bank({ faults: { faults: ['crash'] } }, three),
      sampleSetups(bank({}, three), {}, 1),
    );
    const fails = (seeds: number, isWhole: boolean): boolean =>
      isVacuous(findingsOf(expected, { seeds, isWhole, usage: new Usage(), faults: {}, missing: [] }, {}).findings);
    expect([fails(19, true), fails(20, true), fails(20, false)]).toEqual([false, true, false]);
  });

  it('fails on a set of properties only if none of them saw anything', async () => {
    const setOf = (...types: string[]): Scenario => {
      const watching = types.map((type) => [type, () => ({ watches: [type], observe: () => undefined })]);
      const checks = { ...Object.fromEntries(watching), all: () => ({ observe: () => undefined }) };
      return bank({ properties: { always: { ...checksInSet('bank-properties', checks) } } });
    };
    expect(await failuresOf(setOf('refunded', 'moved'))).toEqual([]);
    expect(await failuresOf(setOf('refunded', 'node-started'))).toEqual(['bank-properties']);
  });

  it('does not fail on the default property, which has nothing to check without clients', async () => {
    expect(await failuresOf(scenario({ ...bank({}), properties: undefined }))).toEqual([]);
  });

  it.each([
    [bank, 1, ['fast']],
    [(change: Partial<Scenario>) => builtInScenario(bank(change)), 99, []],
    [(change: Partial<Scenario>) => builtInScenario(bank(change)), 100, ['fast']],
  ])(
    'fails on an exemption that covers everything, in a built-in scenario after 100 seeds (%#)',
    async (make, seeds, names) => {
      const fast = () => ({ end: () => undefined, exemptionCounts: () => ({ crash: { checked: 0, excused: 1 } }) });
      expect(await failuresOf(make({ properties: { always: { fast } } }), { seeds })).toEqual(names);
    },
  );

  it('rejects an unknown option', async () => {
    await expect(run(bank({}), { seed: 1 } as ExploreOptions)).rejects.toThrow('did you mean "seeds"');
  });
});

describe('a property', () => {
  const warningsOf = async (make: () => unknown): Promise<unknown> =>
    (await run(bank({ properties: { always: { p: make as () => Monitor } } }), { seeds: 1 })).warnings;
  const pass = (): undefined => undefined;
  class Misspelt {
    obsevre(): void {}
  }

  it.each<[string, () => unknown]>([
    ['returns a function', () => pass],
    ['returns a promise', () => Promise.resolve({ observe: pass })],
    ['returns a boolean', () => true],
    ['checked nothing', () => undefined],
    ['checked nothing', () => ({ follow: pass })],
    ['checked nothing', () => ({ observe: pass, checkedCount: () => 0 })],
    ['Did you mean "observe"', () => new Misspelt()],
    ['Did you mean "end"', () => ({ observe: pass, ned: pass })],
    ['has the method "finish"', () => ({ observe: pass, finish: pass })],
    ['"mooved" (did you mean "moved"?)', () => ({ watches: ['mooved'], observe: pass })],
    ['"audted" (did you mean "audited"?)', () => ({ watches: ['moved', 'audted'], observe: pass })],
    ['"Moved"', (): Monitor => ({ isTripwire: true, watches: ['Moved'], observe: pass })],
    ['"paid"', (): Monitor => ({ observe: ({ observation }) => (observation.type === 'paid' ? 'no' : undefined) })],
    ['"ghost"', (): Monitor => ({ observe: ({ node }) => (node === 'ghost' ? 'no' : undefined) })],
    ['"movd"', (): Monitor => ({ observe: (record) => (record.observation?.type === 'movd' ? 'no' : undefined) })],
    ['"movd"', (): Monitor => ({ observe: ({ observation }) => ('movd' === observation.type ? 'no' : undefined) })],
    ['"movd"', (): Monitor => ({ observe: ({ observation }) => (observation['type'] === `movd` ? 'no' : undefined) })],
    [
      '"audted"',
      (): Monitor => ({
        observe: ({ observation }) =>
          ['moved', 'audted'].includes(observation.type) && observation['balance'] === 7 ? 'no' : undefined,
      }),
    ],
    [
      'record.observation.type',
      () => ({ observe: (one: { type: string }) => (one.type === 'moved' ? 'no' : undefined) }),
    ],
    [
      'record.observation.type',
      () => ({ observe: ({ type }: { type: string }) => (type === 'moved' ? 'no' : undefined) }),
    ],
    ['"N1"', (): Monitor => ({ observe: ({ node }) => (node === 'N1' ? 'no' : undefined) })],
    ['nodes that no run had: "n7"', () => ({ end: (end: EndOfRun) => end.state('n7', 'account') })],
    ['"acount" (did you mean "account"?)', () => ({ end: (end: EndOfRun) => end.state('n1', 'acount') })],
    ['never found: "ledger"', () => ({ end: (end: EndOfRun) => end.states('ledger')[0] })],
  ])('gets a warning: %s (%#)', async (warning, make) => {
    expect(await warningsOf(make)).toEqual([expect.stringContaining(warning)]);
  });

  const compare = (record: ObservedRecord): undefined => void (record.observation.type === 'movd');
  it.each<[string, boolean, () => unknown]>([
    ['is no monitor', true, () => pass],
    ['opts out of every run', true, () => undefined],
    ['has a misspelt end', true, () => ({ observe: pass, ned: pass })],
    ['has only a misspelt method', true, () => new Misspelt()],
    ['watches what never occurs', true, () => ({ watches: ['refunded'], observe: pass, end: pass })],
    ['compares with a misspelt type', true, () => ({ observe: compare })],
    ['reads a misspelt actor', true, () => ({ observe: pass, end: (end: EndOfRun) => end.state('n1', 'acount') })],
    ['reads only an unknown node', true, () => ({ end: (end: EndOfRun) => end.state('n7', 'account') })],
    ['watches one misspelt type of two', false, () => ({ watches: ['moved', 'audted'], observe: pass })],
    ['is a tripwire with a likely typo', false, () => ({ watches: ['Moved'], isTripwire: true, observe: pass })],
    [
      'may compare the type of something else',
      false,
      () => ({ observe: ({ observation: job }: ObservedRecord) => void (job.type === 'mail') }),
    ],
    [
      'also reads a state',
      false,
      () => ({ watches: ['refunded'], observe: pass, end: (end: EndOfRun) => void end.states('account') }),
    ],
    [
      'also checks that an actor is gone',
      false,
      () => ({ observe: pass, end: (end: EndOfRun) => end.states('job')[0] }),
    ],
  ])('that %s fails the hunt: %s', async (_, fails, make) => {
    const { findings = [] } = await run(bank({ properties: { always: { p: make as () => Monitor } } }), { seeds: 1 });
    expect([findings.length > 0, isVacuous(findings)]).toEqual([true, fails]);
  });

  it.each<[string, () => unknown]>([
    ['watches a rare type as well', () => ({ watches: ['moved', 'refunded'], observe: pass })],
    ['is a tripwire', () => ({ watches: ['overdrawn'], isTripwire: true, observe: pass })],
    ['keeps data under names like those of methods', () => ({ send: 0, matches: 0, ends: new Set(), observe: pass })],
    [
      'checks the JavaScript type of a field',
      (): Monitor => ({ observe: ({ observation }) => (typeof observation.type === 'number' ? 'no' : undefined) }),
    ],
    [
      'destructures the observation',
      (): Monitor => ({
        observe: ({ observation: { type, balance } }) => (type === 'moved' && balance === 7 ? 'no' : undefined),
      }),
    ],
    ['reads a state', () => ({ end: (end: EndOfRun) => void end.state('n1', 'account') })],
    [
      'has a helper method',
      () => ({
        check: pass,
        observe(this: { check: typeof pass }): undefined {
          return this.check();
        },
      }),
    ],
  ])('gets no warning if it %s', async (_, make) => {
    expect(await warningsOf(make)).toEqual([]);
  });
});
