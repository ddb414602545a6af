import assert from 'node:assert/strict';
import { describe, expect, test } from 'vitest';
import { sized } from '../../test-support/long-run.fixture.js';
import type { HandlerSimulation, Submission } from './options.js';
import { application, huntSeeds, runSeed, scenarioOf, violationsOf } from './simulate.fixture.js';

const SEEDS = sized(5, 150);

/** Applies a request unless its `key` was used before, or its `token` is lower than an earlier one for the same `id`. */
const SERVICE = `
  import { createServer } from 'node:http';
  import { observe } from 'orrery/process';
  const [keys, tokens] = [new Set(), new Map()];
  createServer((request, response) => {
    const { key, token, ...effect } = Object.fromEntries(new URL(request.url, 'http://service').searchParams);
    const isRefused = keys.has(key ?? {}) || Number(token) < tokens.get(effect.id);
    if (!isRefused) observe(effect);
    if (!isRefused) tokens.set(effect.id, Number(token));
    keys.add(key);
    response.end();
  }).listen(80);`;

/** `call` sends its second argument only if the variable FIXED is set. */
function filesOf(setup: string, afterStart = ''): Record<string, string> {
  const call = `const call = async (effect, guard) => {
    const query = new URLSearchParams({ ...effect, ...(process.env.FIXED && guard) });
    await (await fetch('http://service/?' + query)).text();
  };`;
  return { 'app.mjs': application(`${call}\n${setup}`, afterStart), 'service.mjs': SERVICE };
}

const submit = (task: string): readonly Submission[] => ['a', 'b', 'c'].map((input) => ({ task, input }));

const charging = filesOf(
  `scheduler.handle('charge', (id, { idempotencyKey }) => call({ type: 'charged', id }, { key: idempotencyKey }));`,
);
const chargedOnce: HandlerSimulation = {
  submit: submit('charge'),
  check({ runs, observed }) {
    assert.equal(runs.length, 3);
    for (const { input } of runs) assert.equal(observed('charged', { id: input }).length, 1);
  },
};

const BUGS: Record<string, readonly [Record<string, string>, HandlerSimulation, RegExp]> = {
  'a handler that ignores its idempotency key': [charging, chargedOnce, /^check: .*observed\('charged', .* found 2$/],
  'a zombie that ignores its fencing token': [
    filesOf(`scheduler.handle('publish', async (id, { attempt, fencingToken }) => {
      await sleep(50);
      await call({ type: 'written', id, attempt }, { token: fencingToken });
    });`),
    {
      submit: submit('publish'),
      check({ runs, observed }) {
        for (const { input } of runs) {
          const attempts = observed('written', { id: input }).map(({ attempt }) => Number(attempt));
          assert.equal(attempts.at(-1), Math.max(...attempts), 'an old attempt wrote last');
        }
      },
    },
    /^check: an old attempt wrote last/,
  ],
  'a compensation that is not idempotent': [
    filesOf(`scheduler
      .workflow('order')
      .step('pay', [], (id) => call({ type: 'paid', id, key: 'pay-' + id }), {
        undo: (id, _result, { idempotencyKey }) => call({ type: 'refunded', id }, { key: idempotencyKey }),
      })
      .step('ship', ['pay'], (id) => {
        if (id !== 'c') throw new orrery.PermanentFailure('out of stock');
      });`),
    {
      submit: submit('order'),
      check({ runs, observed }) {
        assert.equal(runs.length, 3);
        for (const { input: id, state, undo, steps } of runs) {
          const isShipped = id === 'c';
          assert.deepEqual([state, undo], isShipped ? ['SUCCEEDED', undefined] : ['FAILED', 'UNDONE']);
          assert.equal(steps['pay+undo']?.state, isShipped ? undefined : 'SUCCEEDED');
          assert.equal(observed('paid', { id }).length, 1);
          assert.equal(observed('refunded', { id }).length, isShipped ? 0 : 1);
        }
      },
    },
    /^check: .*observed\('refunded', .* found 2$/,
  ],
  'a nightly report that is sent twice': [
    filesOf(
      `const report = scheduler.handle('report', (_input, { dueAt, idempotencyKey }) =>
        call({ type: 'sent', id: dueAt.toISOString() }, { key: idempotencyKey }));`,
      `await report.schedule('nightly', { cron: '0 3 * * *' }, null);`,
    ),
    {
      now: '2030-01-01T02:59:55Z',
      check: ({ observed }) => assert.deepEqual(observed('sent'), [{ type: 'sent', id: '2030-01-01T03:00:00.000Z' }]),
    },
    /^check: .*observed\('sent'\) found 2$/,
  ],
};

describe.each(Object.entries(BUGS))('%s', (_bug, [files, options, message]) => {
  test('is caught within 20 seeds', async () => {
    expect((await huntSeeds(scenarioOf(files, options), 20)).violation).toMatch(message);
  });

  test('passes when it is fixed', async () => {
    const fixed = scenarioOf(files, { ...options, env: { FIXED: 1 } });
    const { violation, interruptedCount } = await huntSeeds(fixed, SEEDS);
    expect(violation).toBeUndefined();
    expect(interruptedCount).toBeGreaterThan(0);
  });
});

test('crashes often fall between the last line of a handler and the report of its result', async () => {
  const app = application(`scheduler.handle('charge', (id) => observe({ type: 'charged', id }));`);
  const scenario = scenarioOf(app, { ...chargedOnce, faults: ['crash'] });
  const violations: string[] = [];
  for (let seed = 1; seed <= 8; seed++) violations.push(...violationsOf(await runSeed(scenario, seed)));
  expect(violations.filter((violation) => /found [23]$/.test(violation)).length).toBeGreaterThan(1);
});

test('a worker that loses its lease aborts the signal, and the next attempt resumes from the checkpoint', async () => {
  const app = application(`scheduler.handle('import', async (_input, { signal, progress, checkpoint }) => {
    signal.addEventListener('abort', () => observe({ type: 'aborted' }));
    if (checkpoint !== undefined) observe({ type: 'resumed', isDate: checkpoint.at instanceof Date });
    for (let page = checkpoint?.page ?? 0; page < 60; page++) {
      await sleep(100, null, { signal });
      progress({ page, at: new Date() });
    }
  });`);
  const scenario = scenarioOf(app, {
    submit: [{ task: 'import' }],
    faults: ['partition'],
    check: ({ observed }) => observed('aborted').length === 0 || observed('resumed', { isDate: true }).length === 0,
  });
  expect((await huntSeeds(scenario, 20)).violation).toMatch(/^check: the check returned false/);
});

test('a seed has the same fingerprint after other seeds, and in another folder', async () => {
  const files = filesOf(`scheduler.handle('charge', async (id) => {
    await call({ type: 'charged', id, at: Date.now(), random: Math.random() });
    if (Math.random() < 0.5) throw new Error('declined');
  });`);
  const [scenario, copy] = [1, 2].map(() => scenarioOf(files, { submit: submit('charge') }));
  const seeds = Array.from({ length: sized(3, 60) }, (_, index) => index + 1);
  const [first, second] = [new Map<number, string>(), new Map<number, string>()];
  for (const seed of seeds) first.set(seed, (await runSeed(scenario!, seed)).fingerprint);
  for (const seed of seeds.toReversed()) second.set(seed, (await runSeed(copy!, seed)).fingerprint);
  expect(second).toEqual(first);
  expect(new Set(first.values()).size).toBe(seeds.length);
});
