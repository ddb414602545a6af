import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, describe, expect, it, vi } from 'vitest';
import { readArtifact } from '../sim/artifact/artifact.js';
import { actor, messages, t } from '../runtime/index.js';
import { scenario, type Scenario } from '../sim/index.js';
import { simulate, SimulationFailure, simulateSeeds, type SimulateOptions } from './vitest.js';

const Register = messages('register', { put: { value: t.int } });

/** Stores a value in memory only, so a crash loses it. */
const forgetful = actor(Register, {
  init: () => ({ value: 0 }),
  on: {
    put(context, state, { value }) {
      state.value = value;
      context.observe({ type: 'put', value });
    },
  },
});

const escaping = actor(Register, {
  init: () => ({ value: 0 }),
  on: {
    put(_context, state) {
      state.value = Date.now();
    },
  },
});

function registerScenario(definition: typeof forgetful, sometimes: Scenario['properties']['sometimes']): Scenario {
  return scenario({
    name: 'register',
    programs: { server: () => [{ name: 'register', definition, params: null }] },
    setup: () => ({
      nodes: [{ id: 'n1', program: 'server', params: null, role: 'server' }],
      workload: [10, 500, 990].map((atMs, value) => ({
        atMs,
        to: 'n1/register',
        message: { type: 'put', value: value + 1 },
      })),
    }),
    faultMs: 1000,
    healMs: 1000,
    faults: { faults: ['crash', 'pause', 'clock-jump'], maxDown: 1 },
    properties: {
      always: {},
      eventually: {
        remembers: () => {
          let last: unknown = 0;
          return {
            observe({ observation }) {
              if (observation.type === 'put') last = observation['value'];
              return undefined;
            },
            end(run) {
              const state = run.state('n1', 'register') as { value: number } | undefined;
              return state?.value === last ? undefined : `wrote ${String(last)}, read ${String(state?.value)}`;
            },
          };
        },
      },
      sometimes,
    },
  });
}

const out = mkdtempSync(join(tmpdir(), 'orrery-vitest-'));
afterAll(() => rmSync(out, { recursive: true, force: true }));

async function failureOf(tried: Scenario, options: SimulateOptions, onlySeeds?: string): Promise<string> {
  try {
    await simulateSeeds('my test', `${process.cwd()}/my.test.ts`, tried, { out, ...options }, onlySeeds);
  } catch (error) {
    expect(error).toBeInstanceOf(SimulationFailure);
    return (error as Error).message;
  }
  return '';
}

describe('simulate', () => {
  const forgets = registerScenario(forgetful, {});

  it('reports the property, the step, the minimised plan and workload, and how to replay', async () => {
    const message = await failureOf(forgets, { seeds: 100 });
    expect(message).toMatch(
      /^register: seed (\d+) failed\n {2}remembers at the end of the run, 2000 ms: wrote \d, read 0/,
    );
    expect(message).toMatch(/still fails with 1 of \d+ faults? and 1 of 3 requests on 1 of 1 nodes/);
    expect(message.match(/"fault":"crash"/g)).toHaveLength(1);
    const [story] = message.split('still fails with');
    expect(story).toMatch(
      /what led to it, in the minimised run:\n[^]*receives from outside\/workload: put value=\d\n[^]*: crash on n1/,
    );
    const seed = /seed (\d+)/.exec(message)?.[1];
    expect(message).toContain(`ORRERY_SEEDS=${seed}..${seed} npx vitest run my.test.ts -t 'my test'`);
  });

  it('saves the minimised run, the original run, or a nondeterministic run', async () => {
    const artifactOf = async (tried: Scenario, options: SimulateOptions) =>
      readArtifact(/replay: npx orrery replay (\S+)/.exec(await failureOf(tried, options))![1]!);
    const small = await artifactOf(forgets, { seeds: 100 });
    expect([small.setup.workload.length, small.minimised?.original.setup.workload.length]).toEqual([1, 3]);
    expect((await artifactOf(forgets, { seeds: 100, shrinkRuns: 0 })).setup.workload).toHaveLength(3);
    expect((await artifactOf(registerScenario(escaping, {}), { seeds: 1 })).nondeterminism).toContain('Date.now()');
  });

  it('still reports the failure if the artifact cannot be written', async () => {
    const message = await failureOf(forgets, {
      seeds: 100,
      shrinkRuns: 0,
      out: join(import.meta.filename, 'below-a-file'),
    });
    expect(message).toMatch(/wrote \d, read 0[^]*no artifact: cannot write to/);
  });

  it('fails if the budget rules out a named fault or a property checked nothing, unless that is accepted', async () => {
    const idle = { ...forgets, faults: { faults: ['crash'] }, properties: { always: { idle: () => ({}) } } };
    expect(await failureOf(idle, { seeds: 2 })).toMatch(
      /crash can never be injected[^]*always.idle checked nothing[^]*accept: \['crash', 'idle'\]/,
    );
    const options = { seeds: 2, accept: ['crash'], failOnWarnings: true };
    await simulateSeeds('idle', import.meta.filename, { ...idle, accept: ['idle'] }, options, undefined);
  });

  it('only warns about an idle property if ORRERY_SEEDS leaves out some of the seeds', async () => {
    const warn = vi.spyOn(console, 'warn').mockImplementation(() => undefined);
    const idle = { ...forgets, faults: 'none', properties: { always: { idle: () => ({}) } } };
    await simulateSeeds('idle', import.meta.filename, idle, { failOnWarnings: true }, '1..1');
    expect(warn).toHaveBeenCalledWith('register: warning: property always.idle checked nothing in any run');
    expect(await failureOf(idle, { seeds: 1 }, '1..2')).toContain('always.idle checked nothing');
    warn.mockRestore();
  });

  it('fails on advice only with failOnWarnings', async () => {
    const warn = vi.spyOn(console, 'warn').mockImplementation(() => undefined);
    const endless = { ...forgets, faults: 'none', endsWhen: 'done' };
    await simulateSeeds('endless', import.meta.filename, endless, { seeds: 1 }, undefined);
    expect(await failureOf(endless, { seeds: 1, failOnWarnings: true })).toContain("accept: ['endsWhen']");
    warn.mockRestore();
  });

  it.each([
    [{ failOnWarning: true }, /failOnWarning: .*did you mean "failOnWarnings"/],
    [{ accept: 'idle' }, /accept: expected a list/],
  ])('rejects the options %j', async (options, message) => {
    await expect(simulateSeeds('odd', import.meta.filename, forgets, options, undefined)).rejects.toThrow(message);
  });

  it('reruns the failing seed when ORRERY_SEEDS is set', async () => {
    const seed = /seed (\d+)/.exec(await failureOf(forgets, { seeds: 100, shrinkRuns: 0 }))?.[1];
    expect(await failureOf(forgets, {}, `${seed}..${seed}`)).toContain(`seed ${seed} failed`);
  });

  it('uses the given fault plan', async () => {
    const plan = (ms: number) => ({
      faults: [
        { name: 'a', fault: 'crash', at: { ms }, target: { kind: 'node' as const, node: 'n1' }, forMs: 5, params: {} },
      ],
    });
    expect(await failureOf(forgets, { seeds: 3, plan: plan(995) })).toContain('1 of 1 fault and');
    expect(await failureOf(forgets, { seeds: 3, plan: plan(1) })).toBe('');
  });

  it('fails if a sometimes property is never reached', async () => {
    const never = registerScenario(forgetful, { flew: () => ({ observe: () => false }) });
    const plan = { faults: [] };
    expect(await failureOf({ ...never, sometimesAfterSeeds: 10 }, { seeds: 10, plan })).toContain(
      'sometimes flew: never reached in 10 seeds',
    );
    expect(await failureOf({ ...never, sometimesAfterSeeds: 10 }, { seeds: 9, plan })).toBe('');
  });

  it('names the invalid field of a scenario', async () => {
    const whole = registerScenario(forgetful, {});
    const refused = async (change: unknown, fault: string): Promise<void> => {
      const broken = { ...whole, ...(change as object) } as Scenario;
      const run = simulateSeeds('my test', 'my.test.ts', broken, { seeds: 1 }, undefined);
      await expect(run).rejects.toThrow(`scenario register: ${fault}`);
    };
    await refused(
      { properties: undefined },
      'properties: expected an object with any of always, eventually, sometimes',
    );
    await refused({ properties: { always: 1 } }, 'properties.always: expected an object of properties by name');
    await refused(
      { properties: { allways: {} } },
      'properties.allways: unknown section; expected one of always, eventually, sometimes',
    );
    await refused({ fautMs: 1 }, 'fautMs: there is no such option; the options are name, programs, setup, faultMs');
    await refused(
      { faults: { maxDwn: 1 } },
      'faults.maxDwn: there is no such option; the options are faults, alsoFaults',
    );
  });

  it('runs a scenario with some or all property sections missing', async () => {
    const { always } = registerScenario(forgetful, {}).properties;
    const plan = { faults: [] };
    for (const properties of [{}, { always }, { sometimes: undefined }]) {
      expect(await failureOf({ ...registerScenario(forgetful, {}), properties }, { seeds: 1, plan })).toBe('');
    }
  });

  it('reports a nondeterministic call and its source location', async () => {
    const message = await failureOf(registerScenario(escaping, {}), { seeds: 1 });
    expect(message).toMatch(
      /Date\.now\(\) in actor n1\/register at step n1:\d+ \(.*vitest\.isolated\.test\.ts:\d+:\d+\)/,
    );
  });
});

simulate('a register keeps its value if it never crashes', registerScenario(forgetful, {}), {
  seeds: 20,
  plan: { faults: [] },
});
