import { fileURLToPath } from 'node:url';
import { runInNewContext } from 'node:vm';
import { expect, test } from 'vitest';
import { Usage } from '../../sim/properties/usage.js';
import { expectationsOf } from '../../sim/usage/expectations.js';
import { findingsOf } from '../../sim/usage/hunt-findings.js';
import { sampleSetups } from '../../sim/usage/sample-setups.js';
import { handlerScenario } from './handler-scenario.js';
import type { HandlerSimulation } from './options.js';
import { application, runSeed, scenarioOf, violationsOf } from './simulate.fixture.js';

const FILE = fileURLToPath(import.meta.url);

test.each<[unknown, unknown, RegExp]>([
  ['./app.js', {}, /^application: expected a file URL or an absolute path, got "\.\/app\.js"/],
  [() => undefined, {}, /^application: expected a file URL or an absolute path, got function/],
  [new URL('./missing.js', import.meta.url), {}, /^application: there is no file .*missing\.js/],
  [FILE, { service: {} }, /"service"/],
  [FILE, { workers: 0 }, /^workers: /],
  [FILE, { services: { pay: './pay.js' } }, /^services\.pay: expected a file URL/],
  [FILE, { services: { 'a/b': FILE } }, /^services\.a\/b: not a host name/],
  [FILE, { services: { n1: FILE } }, /^services\.n1: another node/],
  [FILE, { services: { pay: FILE }, clients: { pay: FILE } }, /^clients\.pay: another node/],
  [FILE, { submit: [{ input: 1 }] }, /^submit\.0\.task: /],
  [FILE, { submit: [{ task: 'a', input: { send: () => 1 } }] }, /submit\.0\.input\.send/],
  [FILE, { faults: ['flood'] }, /^faults\.0: .*"crash"/],
  [FILE, { check: true }, /^check: expected a function/],
  [FILE, { now: 'tomorrow' }, /^now: 'tomorrow' is not a time/],
  [FILE, { durationMs: 90_000, faultMs: 30_000 }, /^faultMs: must be at least durationMs/],
])('handlerScenario(%s, %j) is rejected', (module, options, message) => {
  expect(() => handlerScenario(module as string, options as HandlerSimulation)).toThrow(message);
});

const WORK = `scheduler.handle('work', () => null);`;
const submit = [{ task: 'work' }];

test.each<[string, Parameters<typeof scenarioOf>[0], HandlerSimulation, RegExp]>([
  ['no handler runs', application(WORK), {}, /^handlers-run: no handler ran; add "submit"/],
  ['no scheduler starts', 'export {};', {}, /^work-finishes: no scheduler was started on n1; .*call start\(\)/],
  ['a task is unknown', application(WORK), { submit: [{ task: 'wrok' }] }, /cannot submit "wrok": .* it has work$/],
  [
    'a submission is invalid',
    application(WORK),
    { submit: [{ task: 'work', options: { priority: 1e9 } }] },
    /^submissions-accepted: cannot submit "work": .*priority/,
  ],
  [
    'a run has no handler',
    application(`scheduler.task('work');`),
    { submit },
    /^work-finishes: unfinished runs: work~/,
  ],
  [
    'a client does not exit',
    { 'app.mjs': application(WORK), 'client.mjs': `import './app.mjs';` },
    { submit },
    /^work-finishes: client did not exit/,
  ],
  [
    'a handler starts a shell',
    application(`scheduler.handle('work', async () => (await import('node:child_process')).exec('ls'));`),
    { submit },
    /^process-unsupported: .*child_process\.exec\(\) cannot be simulated \(.*app\.mjs:5\)/,
  ],
  [
    'a second scheduler starts',
    application(WORK, `await new orrery.Scheduler({ folder: 'other' }).start();`),
    {},
    /^process-unsupported: .*a second Scheduler/,
  ],
  [
    'the config file has a shell task',
    {
      'app.mjs': application(WORK, '', "{ config: 'etc/n1.yaml' }"),
      'etc/n1.yaml': 'tasks: { file: tasks.yaml }',
      'etc/tasks.yaml': 'tasks: [{ id: backup, run: { shell: ./backup.sh } }]',
    },
    { submit },
    /^process-unsupported: .*etc\/n1\.yaml loads from tasks\.yaml \("backup"\) cannot be simulated \(.*app\.mjs:4\)/,
  ],
  [
    'the check returns a promise from another realm',
    application(WORK),
    { submit, check: () => runInNewContext('Promise.resolve(false)') },
    /must be synchronous/,
  ],
  ['a worker exits', application(WORK, 'process.exit(0);'), {}, /exited while its scheduler was running/],
  ['the check is async', application(WORK), { submit, check: () => Promise.resolve() }, /must be synchronous/],
  ['the check uses expect', application(WORK), { submit, check: () => expect(1).toBe(2) }, /use node:assert/],
])('a seed fails if %s', async (_mistake, files, options, message) => {
  const short = { workers: 1, maxFaults: 0, durationMs: 5_000, faultMs: 5_000, healMs: 5_000 };
  expect(violationsOf(await runSeed(scenarioOf(files, { ...short, ...options }), 1))[0]).toMatch(message);
});

test('a hunt can tell that no handler returned and no attempt was interrupted', async () => {
  const app = application(`scheduler.handle('work', () => { throw new orrery.PermanentFailure('no'); });`);
  const { reached } = await runSeed(scenarioOf(app, { workers: 1, submit, faults: ['reset'] }), 1);
  expect(reached).toEqual({ 'work-finished': 1, 'handler-returned': 0, 'attempt-interrupted': 0 });
});

test.each<[HandlerSimulation, number, readonly string[]]>([
  [{}, 20, []],
  [{ faults: ['crash', 'reset'] }, 19, []],
  [{ faults: ['crash', 'reset'] }, 20, ['reset']],
  [{ faults: ['crash', 'reset'], accept: ['reset'] }, 20, []],
])('with %j, a hunt of %i seeds that injected only crashes fails on the faults %j', (options, seeds, names) => {
  const scenario = handlerScenario(FILE, options);
  const expected = { ...expectationsOf(scenario, sampleSetups(scenario, {}, 1)), properties: [], sets: {} };
  const evidence = { seeds, isWhole: true, usage: new Usage(), faults: { crash: { count: 1, seeds: 1 } }, missing: [] };
  const { findings } = findingsOf(expected, evidence, {});
  expect(findings.filter(({ isFailure }) => isFailure).map(({ name }) => name)).toEqual(names);
});
