import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { sized } from '../../test-support/long-run.fixture.js';
import type { CrashPoint, DefineDurable } from '../../testing/durable/options.js';
import { delay, fail } from '../../testing/durable/trial.fixture.js';
import { runTrial, type Trial } from '../../testing/durable/trial.js';
import { defineTask, TaskRejected } from '../index.js';
import type { CallOptions, DurableContext, StepContext } from './context.js';
import { restoreValue } from '../../service/journal/recorded-values.js';
import { stepIdOf } from '../../service/journal/records.js';
import type { StepFailed } from '../../service/journal/step-failed.js';

type Program =
  | { type: 'step'; name: string; ms: number; failures: number; hasUndo: boolean }
  | { type: 'sleep' | 'waitFor'; name: string; ms: number }
  | { type: 'throw' | 'random' }
  | { type: 'patch'; name: string; parts: Program[] }
  | { type: 'microtasks' | 'loop'; count: number; body: Program }
  | { type: 'call'; name: string; body: Program; options: CallOptions }
  | { type: 'sequence' | 'all' | 'race' | 'allSettled' | 'try' | 'if' | 'late'; parts: Program[] };

// Few names and durations, so that counts are shared between chains and many events fall on the same instant.
const name = fc.constantFrom('a', 'b');
const ms = fc.constantFrom(0, 1, 2, 2_000);
const typed = (...types: string[]) => fc.constantFrom(...types);
const leaves = [
  {
    weight: 6,
    arbitrary: fc.record({
      type: typed('step'),
      name,
      ms,
      failures: fc.constantFrom(0, 0, 0, 1, 2),
      hasUndo: fc.boolean(),
    }),
  },
  { weight: 3, arbitrary: fc.record({ type: typed('sleep', 'waitFor'), name, ms }) },
  { weight: 1, arbitrary: fc.record({ type: typed('throw', 'random') }) },
];

function programs(depth: number): fc.Arbitrary<unknown> {
  if (depth === 0) return fc.oneof(...leaves);
  const body = programs(depth - 1);
  const options = fc.constantFrom({}, { priority: 9 }, { fairnessKey: 'a' }, { orderKey: `depth-${depth}` });
  const parts = fc.array(body, { minLength: 2, maxLength: 3 });
  return fc.oneof(
    { weight: 1, arbitrary: programs(0) },
    {
      weight: 6,
      arbitrary: fc.record({ type: typed('sequence', 'all', 'race', 'allSettled', 'try', 'if', 'late'), parts }),
    },
    {
      weight: 2,
      arbitrary: fc.record({ type: typed('microtasks', 'loop'), count: fc.integer({ min: 1, max: 3 }), body }),
    },
    { weight: 1, arbitrary: fc.record({ type: typed('call'), name, body, options }) },
    { weight: 1, arbitrary: fc.record({ type: typed('patch'), name, parts }) },
  );
}

/** What one execution of the function saw. */
class Execution {
  /** Every outcome that was delivered, as `[step id, value or error message]`. */
  readonly outcomes: [string, unknown][] = [];
  /** Every call and every finished part of the program, with the number of outcomes before it. */
  readonly trace: [number, string][] = [];
  /** The result of each patch, with the number of outcomes before it. */
  readonly patches: [number, boolean][] = [];
  readonly startMs: number;
  /** The number of outcomes that had been delivered when the latest step started. */
  outcomesAtStep = -1;
  readonly #counts = new Map<string, number>();

  constructor(
    private readonly run: DurableContext,
    private readonly world: World,
  ) {
    this.startMs = +run.now();
  }

  async evaluate(program: Program): Promise<unknown> {
    const value = await this.#evaluate(program);
    this.trace.push([this.outcomes.length, `${program.type} gave ${JSON.stringify(value)} at ${+this.run.now()}`]);
    return value;
  }

  async #evaluate(program: Program): Promise<unknown> {
    const { run } = this;
    const each = (parts: Program[]) => parts.map((part) => this.evaluate(part));
    switch (program.type) {
      case 'step':
        return this.#watch(program.name, (id) => this.#step(program, id));
      case 'sleep':
        return this.#watch(program.name, () => run.sleep(program.name, { ms: program.ms }));
      case 'waitFor':
        return this.#watch(program.name, () => run.waitFor(program.name, { timeoutMs: program.ms }));
      case 'call':
        return this.#watch(program.name, () =>
          run.call(program.name, defineTask('main'), program.body, program.options),
        );
      case 'patch':
        this.patches.push([this.outcomes.length, run.patched(program.name)]);
        return this.evaluate(program.parts[Number(run.patched(program.name))]!);
      case 'late': {
        const first = this.evaluate(program.parts[0]!);
        return [await this.evaluate(program.parts[1]!), await first];
      }
      case 'throw':
        return fail('thrown');
      case 'random':
        return run.random();
      case 'microtasks':
        for (let left = 7 * program.count; left > 0; left--) await null;
        return this.evaluate(program.body);
      case 'loop':
        return this.#inTurn(Array.from({ length: program.count }, () => program.body));
      case 'sequence':
        return this.#inTurn(program.parts);
      case 'try':
        return this.evaluate(program.parts[0]!).catch(() => this.evaluate(program.parts[1]!));
      case 'if': {
        const condition = String(JSON.stringify(await this.evaluate(program.parts[0]!)));
        return /[02468]\D*$/.test(condition) ? this.evaluate(program.parts[1]!) : 'skipped';
      }
      default:
        return Promise[program.type as 'all'](each(program.parts));
    }
  }

  async #inTurn(parts: Program[]): Promise<unknown[]> {
    const values: unknown[] = [];
    for (const part of parts) values.push(await this.evaluate(part));
    return values;
  }

  #step({ name, ms, failures, hasUndo }: Program & { type: 'step' }, id: string): Promise<unknown> {
    const { run, world } = this;
    const work = async ({ attempt, signal, idempotencyKey }: StepContext) => {
      this.outcomesAtStep = this.outcomes.length;
      world.used(`${run.id} ${id}`, idempotencyKey);
      const result = world.called(`${run.id} step ${id}`);
      if (ms > 0) await delay(ms, signal);
      if (failures === 2 && world.isRepaired(`${run.id} step ${id}`)) return result;
      // Each call has its own result, so a step that ran again would show in the trace.
      return attempt <= failures ? fail(`error ${result}`) : result;
    };
    const undo = (_result: unknown, { idempotencyKey, fencingToken, attempt }: StepContext) => {
      world.used(`${run.id} ${id}`, idempotencyKey);
      world.called(`${run.id} undo ${id}`);
      const key = `${run.id} ${id}`;
      world.undos.set(key, [...(world.undos.get(key) ?? []), { fencingToken, attempt }]);
    };
    return run.step(name, work, { retry: { maxAttempts: 2, initialMs: ms || 1 }, ...(hasUndo && { undo }) });
  }

  #watch(name: string, call: (id: string) => Promise<unknown>): Promise<unknown> {
    this.#counts.set(name, (this.#counts.get(name) ?? 0) + 1);
    const id = stepIdOf(name, this.#counts.get(name)!);
    this.trace.push([this.outcomes.length, `called ${id}`]);
    const promise = call(id);
    promise.then(
      (value) => this.outcomes.push([id, value]),
      (error: StepFailed) => this.outcomes.push([id, error.message]),
    );
    return promise;
  }
}

/** What survives the crashes of one trial. */
class World {
  readonly executions = new Map<string, Execution[]>();
  /** The calls of each step and compensation. */
  readonly calls = new Map<string, number[]>();
  /** The idempotency keys of each step and its compensation, without repeats in a row. */
  readonly keys = new Map<string, string[]>();
  /** The fencing token and the attempt of each call of a compensation. They identify it, as its result is dropped. */
  readonly undos = new Map<string, Pick<StepContext, 'fencingToken' | 'attempt'>[]>();
  #count = 0;

  readonly define: DefineDurable<Program, unknown> = (scheduler) =>
    scheduler.durable('main', (program: Program, run: DurableContext) => {
      const execution = new Execution(run, this);
      this.executions.set(run.id, [...(this.executions.get(run.id) ?? []), execution]);
      return execution.evaluate(program);
    });

  used(step: string, key: string): void {
    const keys = this.keys.get(step) ?? [];
    if (keys.at(-1) !== key) this.keys.set(step, [...keys, key]);
  }

  /** A step that fails in both of its attempts succeeds when a retry of the run calls it. */
  isRepaired(key: string): boolean {
    return this.calls.get(key)!.length > 2;
  }

  called(key: string): number {
    this.calls.set(key, [...(this.calls.get(key) ?? []), ++this.#count]);
    return this.#count;
  }
}

function expectAgreement(world: World, trial: Trial): void {
  expect(trial.problem).toBeUndefined();
  for (const [runId, executions] of world.executions) {
    const ended = trial.records.flatMap((record) =>
      record.writer.id === runId && record.type === 'ended' ? record : [],
    );
    // The function does not get the outcome of a compensation.
    const journal = ended
      .filter(({ kind }) => kind !== 'undo')
      .map((record) => [record.step, record.error?.message ?? restoreValue(record)]);
    const last = executions.reduce((best, one) => (one.outcomes.length >= best.outcomes.length ? one : best));
    for (const { outcomes, trace, startMs, outcomesAtStep, patches } of executions) {
      if (startMs !== last.startMs) {
        // A crash can lose a value before it is written, but then nothing may have depended on it.
        expect([outcomes, outcomesAtStep]).toEqual([[], -1]);
        continue;
      }
      const [lostAt] = patches.find(([, isPatched], index) => isPatched !== last.patches[index]?.[1]) ?? [];
      if (lostAt !== undefined) {
        // The same holds for a patch.
        expect(outcomesAtStep).toBeLessThan(lostAt);
        continue;
      }
      expect(outcomes).toEqual(journal.slice(0, outcomes.length));
      expect(trace).toEqual(last.trace.filter(([outcomesBefore]) => outcomesBefore <= outcomes.length));
    }
    expect(new Set(ended.map(({ kind, step }) => `${kind} ${step}`)).size).toBe(ended.length);
    const payloads = ended.flatMap(({ kind, value }) => (kind === 'signal' && value !== undefined ? [value] : []));
    expect(new Set(payloads).size).toBe(payloads.length);
    for (const { kind, step, value, error, attempts, writer } of ended) {
      // The recorded call of a step or a compensation is its last call.
      if (kind === 'step' && error === undefined) expect(world.calls.get(`${runId} step ${step}`)!.at(-1)).toBe(value);
      if (kind !== 'undo' || error !== undefined) continue;
      const undos = world.undos.get(`${runId} ${step}`)!;
      const recorded = undos.findIndex((call) => call.fencingToken >= writer.fencingToken && call.attempt === attempts);
      expect(recorded).toBe(undos.length - 1);
    }
  }
}

const SLEEP = { type: 'sleep', name: 'a', ms: 0 };
const STEP = { type: 'step', name: 'a', ms: 0, failures: 0, hasUndo: false };
const inTurn = (...parts: object[]) => ({ type: 'sequence', parts });
/** One append has the start of a step, and an outcome whose turn decides a patch. */
const START_BEFORE_PATCH = {
  type: 'allSettled',
  parts: [
    inTurn(SLEEP, { type: 'patch', name: 'a', parts: [STEP, SLEEP] }, inTurn(SLEEP, STEP)),
    inTurn(SLEEP, inTurn(SLEEP, SLEEP)),
    { type: 'allSettled', parts: [{ type: 'microtasks', count: 1, body: SLEEP }, inTurn(STEP, STEP)] },
  ],
};

test('a replay after a crash at any point agrees with the journal', { timeout: 3_600_000 }, async () => {
  const signals = fc
    .array(fc.record({ name, atMs: ms }), { maxLength: 3 })
    .map((all) => all.map((one, payload) => ({ ...one, payload })));
  const cancellation = fc.oneof(fc.constant({}), fc.constant({}), fc.record({ cancelAtMs: ms }));
  const delays = fc.array(fc.constantFrom(0, 0, 1), { minLength: 1, maxLength: 5 });
  const property = fc.property(
    programs(3),
    signals,
    cancellation,
    delays,
    fc.nat(6),
    fc.nat(2),
    async (input, signals, cancel, delaysMs, gap, resumingWorkers) => {
      const check = async (crashes: CrashPoint[]): Promise<Trial> => {
        const world = new World();
        let count = 0;
        const delayMs = () => delaysMs[count++ % delaysMs.length]!;
        const trial = await runTrial(
          world.define,
          { input: input as Program, signals, ...cancel },
          { crashes, delayMs, resumingWorkers },
        );
        expectAgreement(world, trial);
        return trial;
      };
      const { writes } = await check([]);
      for (let write = 1; write <= writes.length; write++) {
        await check([`after write ${write}`]);
        // The second crash hits a run that has already been replayed.
        await check([`before write ${write}`, `after write ${write + 1 + gap}`]);
      }
    },
  );
  await fc.assert(property, { numRuns: sized(25, 1_000) + 1, examples: [[START_BEFORE_PATCH, [], {}, [0], 0, 0]] });
});

/** Gives each part of a program its own name, because a retry can take another path, where a shared name means another step. */
function withOwnNames(program: Program): Program {
  let count = 0;
  return JSON.parse(JSON.stringify(program), (field, value: unknown) =>
    field === 'name' ? `n${count++}` : value,
  ) as Program;
}

/** If a retry is refused for a documented reason, returns the trial that stops before that retry. */
async function runWithRetries(
  input: Program,
  crash: CrashPoint,
  retries: number,
): Promise<{ world: World; trial: Trial }> {
  const world = new World();
  try {
    return { world, trial: await runTrial(world.define, { input }, { retries, crashes: [crash] }) };
  } catch (error) {
    if (retries === 0 || !(error instanceof TaskRejected)) throw error;
    const before = await runWithRetries(input, crash, retries - 1);
    // A child that fails for a half-done loser keeps its steps. `retry-invariants` follows the retries after that.
    const keepsSteps = before.trial.outcome.reason?.includes('retry the child, and then this run') === true;
    if (!keepsSteps && !/came after (the failure|a call of run)/.test(error.message)) throw error;
    return before;
  }
}

test(
  'retries from a failed step repeat no finished step, unless it was compensated',
  { timeout: 3_600_000 },
  async () => {
    const failing: Program = { type: 'step', name: '', ms: 1, failures: 2, hasUndo: false };
    const property = fc.property(programs(3), typed('sequence', 'all'), fc.nat(20), async (body, type, write) => {
      const input = withOwnNames({ type, parts: [body, failing] } as Program);
      const { world, trial } = await runWithRetries(input, `before write ${write}`, 3);
      expect(trial.problem).toBeUndefined();
      for (const keys of world.keys.values()) {
        // A step gets a new key after its compensation, and only then.
        const own = keys.filter((key) => !key.endsWith('+undo'));
        expect(new Set(keys).size).toBe(keys.length);
        for (const key of own.slice(0, -1)) expect(keys[keys.indexOf(key) + 1]).toBe(`${key}+undo`);
      }
      const results = new Set(trial.records.flatMap((record) => (record.type === 'ended' ? [record.value] : [])));
      for (const [key, calls] of world.calls) {
        if (!key.includes(' step ')) continue;
        const undos = world.calls.get(key.replace(' step ', ' undo ')) ?? [];
        calls.slice(1).forEach((next, index) => {
          const call = calls[index]!;
          if (results.has(call))
            expect(
              undos.some((undo) => call < undo && undo < next),
              key,
            ).toBe(true);
        });
      }
      // The function never gets the result of a step that has been compensated.
      for (const [id, value] of trial.outcome.state === 'SUCCEEDED'
        ? world.executions.get('main=test')!.at(-1)!.outcomes
        : []) {
        if (typeof value === 'number')
          expect(world.calls.get(`main=test undo ${id}`)?.at(-1) ?? -1).toBeLessThan(value);
      }
    });
    await fc.assert(property, { numRuns: sized(30, 2_000) });
  },
);
