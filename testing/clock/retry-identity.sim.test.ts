import { createHash } from 'node:crypto';
import { compileFunction } from 'node:vm';
import fc from 'fast-check';
import { expect, test } from 'vitest';
import { sized } from '../../checks/vitest/long-run.fixture.js';
import { defineTask, PermanentFailure, type DurableContext, type StepContext } from '../../service/tasks/index.js';
import { TestScheduler } from './test-scheduler.js';

/* A piece of work is one statement of a generated program, for one item of each loop around it. */

type Leaf = { type: 'step' | 'undoable' | 'with-uuid' | 'task' | 'review' | 'sleep'; hasItemInName: boolean };
type Loop = { type: 'collect' | 'pool' | 'all' | 'allSettled'; count: number; body: Program };
type Program =
  | Leaf
  | Loop
  | { type: 'child'; hasItemInName: boolean; body: Program }
  | { type: 'sequence' | 'fallback' | 'rethrow' | 'finally'; first: Program; second: Program };
type Place = { readonly statement: string; readonly item: string };

const ROUNDS = 8;

function programs(depth: number, hasItemInName: fc.Arbitrary<boolean>): fc.Arbitrary<Program> {
  const type = fc.constantFrom('step', 'step', 'step', 'undoable', 'undoable', 'with-uuid', 'task', 'review', 'sleep');
  const leaf = fc.record({ type, hasItemInName });
  if (depth === 0) return leaf;
  const body = programs(depth - 1, hasItemInName);
  const loop = fc.record({
    type: fc.constantFrom('collect', 'collect', 'pool', 'all', 'allSettled'),
    count: fc.constantFrom(2, 2, 3),
    body,
  });
  const pair = fc.record({
    type: fc.constantFrom('sequence', 'sequence', 'sequence', 'fallback'),
    first: body,
    second: body,
  });
  // No journal shows whether a clean-up that ran once is inside a loop or around it, so only its name can say that.
  const cleanUp = fc.record({
    type: fc.constantFrom('rethrow', 'finally'),
    first: body,
    second: programs(depth - 1, fc.constant(true)),
  });
  const child = fc.record({ type: fc.constant('child' as const), hasItemInName, body });
  return fc.oneof(
    leaf,
    { weight: 4, arbitrary: loop },
    { weight: 4, arbitrary: pair },
    { weight: 2, arbitrary: cleanUp },
    child,
  );
}

/** The services that the program calls. They note each key, id or signal that changes its piece of work. */
class Services {
  readonly violations: string[] = [];
  round = 0;
  readonly #tokens = new Map<string, string>();
  readonly #owners = new Map<string, string>();

  constructor(private readonly seed: number) {}

  bind(piece: string, what: string, token: string): void {
    const [before = token, owner = piece] = [this.#tokens.get(`${what} ${piece}`), this.#owners.get(token)];
    if (before !== token) this.violations.push(`${piece} has two ${what}s`);
    if (owner !== piece) this.violations.push(`one ${what} serves ${owner} and ${piece}`);
    this.#tokens.set(`${what} ${piece}`, token);
    this.#owners.set(token, piece);
  }

  /** A call that fails counts too, because it may have had its effect. */
  perform(piece: string, { idempotencyKey }: Pick<StepContext, 'idempotencyKey'>): string {
    this.bind(piece, 'key', idempotencyKey);
    const dice = createHash('sha256').update(`${this.seed} ${piece} ${this.round}`).digest()[0]!;
    if (dice < ([70, 40, 20][this.round] ?? 0)) throw new PermanentFailure(`${piece} is down`);
    return piece;
  }

  compensate(piece: string): void {
    this.#tokens.delete(`key ${piece}`);
  }
}

async function evaluate(program: Program, place: Place, run: DurableContext, services: Services): Promise<unknown> {
  const { statement, item } = place;
  const part = (inner: Program, suffix: string, index = '') =>
    evaluate(inner, { statement: statement + suffix, item: item + index }, run, services);
  if ('count' in program) return loop(program, (index) => part(program.body, 'l', `-${index}`));
  if ('first' in program) {
    const [first, second] = [part(program.first, 'a'), () => part(program.second, 'b')];
    if (program.type === 'rethrow') return first.catch((error: unknown) => second().then(() => Promise.reject(error)));
    return program.type === 'finally'
      ? first.finally(second)
      : first[program.type === 'sequence' ? 'then' : 'catch'](second);
  }
  const piece = statement + item;
  const name = program.hasItemInName ? piece : statement;
  if (program.type === 'sleep') return run.sleep(name, { ms: 10 });
  if (program.type === 'review') {
    const review = await run.waitFor<string>('review', { timeoutMs: 10 });
    return review && services.bind(piece, 'signal', review);
  }
  const id = program.type === 'with-uuid' && run.uuid();
  // Each statement has its own source text, as in a program that is written out.
  const work = compileFunction(`return (context) => perform(context, '${statement}')`, ['perform'])(
    (context: StepContext) => (id && services.bind(piece, 'uuid', id), services.perform(piece, context)),
  );
  let result: unknown;
  if (program.type === 'child') result = await run.call(name, defineTask('main'), { program: program.body, place });
  else if (program.type === 'task') result = await run.call(name, defineTask('work'), piece);
  else
    result = await run.step(name, work, program.type === 'undoable' ? { undo: () => services.compensate(piece) } : {});
  return services.bind(piece, 'result', String(result));
}

async function loop({ type, count }: Loop, body: (index: number) => Promise<unknown>): Promise<void> {
  const items = Array.from({ length: count }, (_, index) => index).values();
  if (type === 'all') return void (await Promise.all([...items].map(body)));
  const errors: unknown[] = [];
  const lane = async (): Promise<void> => {
    for (const index of items) await body(index).catch((error: unknown) => errors.push(error));
  };
  await Promise.all(Array.from({ length: { collect: 1, pool: 2, allSettled: count }[type] }, lane));
  if (errors.length > 0) throw new AggregateError(errors, errors.join());
}

/** Retries until the run succeeds or a retry is refused, and returns how it ended. */
async function retried(program: Program, services: Services): Promise<string> {
  const scheduler = new TestScheduler({ log: () => undefined });
  scheduler.handle('work', (piece: string, context) => services.perform(piece, context));
  const main = scheduler.durable('main', async (input: { program: Program; place: Place }, run) => {
    const { statement, item } = input.place;
    await evaluate(input.program, { statement: `${statement}c`, item }, run, services);
    return statement + item;
  });
  await scheduler.start();
  try {
    let run = await main.submit({ program, place: { statement: '', item: '' } }, { delayMs: 1 });
    for (const count of [1, 2, 3]) await run.signal('review', `review ${count}`);
    for (;;) {
      const error = await run.result().then(
        () => undefined,
        (failure: Error) => failure,
      );
      if (error === undefined) return services.round === 0 ? 'never failed' : 'succeeded';
      expect(error).toMatchObject({ state: 'FAILED' });
      if (++services.round > ROUNDS) return error.message;
      const next = await run.retry({ fromFailedStep: true }).catch((refusal: Error) => refusal);
      if (next instanceof Error) return next.message;
      run = next;
    }
  } finally {
    await scheduler.close();
  }
}

test('across retries, a key, a value and a signal stay with their piece of work', { timeout: 3_600_000 }, async () => {
  const ends = { succeeded: 0, stopped: 0 };
  const generated = fc.oneof(programs(3, fc.boolean()), programs(3, fc.constant(true)));
  const property = fc.asyncProperty(generated, fc.noShrink(fc.nat()), async (program, seed) => {
    const services = new Services(seed);
    const end = await retried(program, services);
    expect(services.violations).toEqual([]);
    if (end === 'succeeded') ends.succeeded++;
    else if (end.includes('the retry stopped')) ends.stopped++;
    // Refusing every retry would be safe too. A program that follows the manual's rules is never refused.
    if (!/"hasItemInName":false|with-uuid|review/.test(JSON.stringify(program)))
      expect(end).toMatch(/^succeeded|^never failed|the retry stopped/);
  });
  await fc.assert(property, { numRuns: sized(60, 5_000) });
  expect(ends.succeeded).toBeGreaterThan(2 * ends.stopped);
});
