import { describe, expect, it } from 'vitest';
import { actor } from '../../runtime/actor/actor.js';
import { messages } from '../../runtime/schema/schema.js';
import type { PlannedFault } from '../faults/plan.js';
import { explore, type Exploration, type ExploreOptions } from '../hunt/explore.js';
import type { EndOfRun, Monitor } from '../properties/property.js';
import type { NodePlan, Scenario } from '../scenario.js';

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
