import { describe, expect, it } from 'vitest';
import { declaredTasks, taskScenario, type SimulatedRun, type TaskSimulation } from '../index.js';
import type { TaskDefinition } from '../../scheduler/index.js';
import { calendar, tasksFrom } from '../../service/definitions/definitions.fixture.js';
import { runInline, type PlannedFault, type RunResult } from '../../sim/index.js';
import { scenarioOfTasks } from './scenario.js';

const SMALL = { workers: 1, submissions: 1, faultMs: 20_000, healMs: 120_000 };
const JOB = 'id: job, schedule: now, run: { shell: x }';
const CRASH: PlannedFault = {
  name: 'crash',
  fault: 'crash',
  at: { on: 'attempt-started', occurrence: 1 },
  target: { kind: 'observer' },
  forMs: 500,
  params: {},
};

function simulate(tasks: readonly TaskDefinition[], options: TaskSimulation, ...faults: PlannedFault[]): RunResult {
  return runInline(taskScenario(tasks, { ...SMALL, ...options }), { seed: 1, plan: { faults } }, { calendar });
}

function runsOf(
  tasks: readonly TaskDefinition[],
  options: TaskSimulation = {},
  ...faults: PlannedFault[]
): SimulatedRun[] {
  const runs: SimulatedRun[] = [];
  const gather = Object.fromEntries(tasks.map(({ id }) => [id, (run: SimulatedRun) => runs.push(run)]));
  expect(simulate(tasks, { ...options, expect: gather }, ...faults).violations).toEqual([]);
  return runs;
}

function failureOf(task: string, options: TaskSimulation = {}, ...faults: PlannedFault[]): string {
  const { violations } = simulate(tasksFrom(task), options, ...faults);
  return violations.map(({ property, message }) => `${property}: ${message}`).join();
}

describe('simulated tasks', () => {
  it('run a yearly tick at the right time, and stop when the runs have ended', () => {
    const tasks = tasksFrom(
      "id: job, schedule: { cron: '30 2 1 7 *', timeZone: Europe/Berlin, jitter: 1h }, run: { shell: x }",
    );
    expect(runsOf(tasks).map(({ dueMs }) => new Date(dueMs).toISOString().slice(5, 16))).toEqual(['07-01T00:30']);
    expect(simulate(tasks, {}).simulatedMs).toBeLessThan(31_000);
  });

  it('run from a saved setup whose cluster version is no longer supported', () => {
    const scenario = taskScenario(tasksFrom(JOB), SMALL);
    const { setup, plan } = runInline(scenario, { seed: 1, plan: { faults: [] } }, { calendar });
    const nodes = setup.nodes.map((node) => ({ ...node, params: { ...(node.params as object), newestVersion: 11 } }));
    expect(runInline(scenario, { seed: 1, setup: { ...setup, nodes }, plan }, { calendar }).violations).toEqual([]);
  });

  it('start during the fault phase, however low their rate limit is', () => {
    const [run] = runsOf(tasksFrom(`${JOB}, limit: { starts: 10, per: 1d }`));
    expect(run?.tookMs).toBeLessThan(5_000);
  });

  it('fail if the expectation returns 0', () => {
    expect(failureOf(JOB, { expect: { job: () => 0 } })).toContain('not as expected');
  });

  it('can fail with an error class, a timeout or a lost response', () => {
    const tasks = tasksFrom(
      "id: job, schedule: now, run: { http: 'http://127.0.0.1/' }, timeout: 2s, retry: { never: [4xx] }",
    );
    const course = [{ fails: 503 }, { durationMs: 9_000 }, { losesAnswer: true }, { fails: 404 }];
    const [run] = runsOf(tasks, { work: { job: ({ attempt }) => course[attempt - 1]! } });
    expect(run!.attempts.map(({ outcome }) => outcome)).toEqual(['failed', 'timed-out', 'failed', 'failed']);
    expect(run).toMatchObject({ state: 'FAILED', reason: 'answered 404', effects: [expect.any(Number)] });
  });

  it('are checked again when work that outlived its worker has its effect', () => {
    const runs = runsOf(
      tasksFrom(`${JOB}, retry: { maxAttempts: 1 }`),
      { work: { job: { durationMs: 50_000 } } },
      CRASH,
    );
    expect(runs.map(({ state, effects }) => `${state} ${effects.length}`)).toEqual(['FAILED 0', 'FAILED 1']);
  });

  it('can be declared by an application, whose handlers are not called', async () => {
    const uncalled = (): string[] => expect.unreachable();
    const tasks = await declaredTasks(async (scheduler) => {
      const stock = scheduler.workflow<string>('stock').step('shops', [], uncalled).each('count', 'shops', uncalled);
      await scheduler.start();
      await stock.schedule('nightly', { cron: '@daily' }, 'Wien');
    });
    const work: TaskSimulation['work'] = {
      'nightly+shops': ({ input }) => ({ result: ['Graz', input] }),
      'nightly+count': ({ element }) => ({ fails: element === 'Wien' && 'PermanentFailure' }),
    };
    const [run] = runsOf(tasks, { work });
    expect(run!.steps.get('count+1')?.state).toBe('SUCCEEDED');
    expect(run!.steps.get('count+2')).toMatchObject({ state: 'FAILED', attempts: [{ outcome: 'failed' }] });
  });

  it('get workers that match their routes, and planned steps use the behaviour of their template', () => {
    const tasks = tasksFrom(`id: job, schedule: now, route: { node: big, labels: [gpu], queue: night }, steps: [
      { id: plan, run: { shell: a } }, { id: rest, after: plan, plannedBy: plan, steps: [{ id: copy, run: { shell: b } }] }]`);
    const work = {
      'job+plan': { result: [{ id: 'one', use: 'copy' }] },
      'job+rest+copy': { fails: 'PermanentFailure' },
    };
    const [run] = runsOf(tasks, { work, workers: 2 });
    expect(run!.steps.get('rest+one')?.attempts).toMatchObject([{ worker: 'big', outcome: 'failed' }]);
  });
});

describe('a simulation fails', () => {
  it('if a crash alone fails a run, but not if the work itself fails', () => {
    expect(failureOf(`${JOB}, retry: { maxAttempts: 1 }`, {}, CRASH)).toMatch(/^runs-bear-faults: .*more attempts/);
    expect(failureOf(JOB, {}, CRASH)).toBe('');
    expect(failureOf(JOB, { work: { job: { fails: true } } })).toBe('');
  });

  it('if a saga is only partly compensated', () => {
    const saga = `id: job, schedule: now, steps: [
      { id: a, run: { shell: x }, undo: { run: { shell: x } } }, { id: b, after: a, run: { shell: x } }]`;
    expect(failureOf(saga, { work: { 'job+b': { fails: true }, 'job+a+undo': { fails: true } } })).toContain(
      'only partly undone',
    );
  });

  it('if a run never ends or a definition is rejected', () => {
    const options = { workers: { n1: { labels: ['small'] } }, healMs: 20_000 };
    expect(failureOf(`${JOB}, route: { labels: [gpu] }`, options)).toMatch(/^runs-end: still open: job=s1/);
    const refused = [{ ...tasksFrom(JOB)[0]!, leaseMs: 1 }];
    expect(() => taskScenario(refused)).toThrow('definition 1: leaseMs: 1 is out of range');
    const { violations } = runInline(
      scenarioOfTasks(refused, SMALL, calendar),
      { seed: 1, plan: { faults: [] } },
      { calendar },
    );
    expect(violations).toMatchObject([{ property: 'definitions-accepted' }]);
  });

  it('if a mistake in an expectation or behaviour would otherwise go unnoticed', () => {
    expect(failureOf(JOB, { expect: { job: (_run, step) => step('typo') } })).toContain('job has no step typo');
    expect(failureOf(JOB, { expect: { job: () => Promise.resolve(false) } })).toContain('must be synchronous');
    expect(failureOf(JOB, { work: { job: () => ({ fail: true }) as object } })).toContain('work.job');
  });

  it.each([
    [{ expect: { jb: () => true } }, 'expect.jb: unknown name. Known names: job'],
    [{ work: { 'job+a': {} } }, 'work.job+a: unknown name'],
    [{ work: { job: { durationMs: -1 } } }, 'work.job.durationMs'],
    [{ workers: 10 }, 'workers: '],
    [{ seeds: 3 }, 'seeds'],
  ])('before it starts, with %j', (options, message) => {
    expect(() => taskScenario(tasksFrom(JOB), options as TaskSimulation)).toThrow(message);
  });
});
