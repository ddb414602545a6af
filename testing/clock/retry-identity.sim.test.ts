import { createHash } from 'node:crypto';
import { compileFunction } from 'node:vm';
import fc from 'fast-check';
import { expect, test } from 'vitest';
import { sized } from '../../test-support/long-run.fixture.js';
import { defineTask, PermanentFailure, type DurableContext, type StepContext } from '../../tasks/index.js';
import { TestScheduler } from './test-scheduler.js';

/* A piece of work is one statement of a generated program, for one item of each loop around it. */

type Leaf = { type: 'step' | 'undoable' | 'with-uuid' | 'task' | 'review' | 'sleep'; hasItemInName: boolean };
/** With `claim`, the items come from a step with a compensation, which returns the same or other items in a retry. */
type Loop = {
  type: 'for' | 'collect' | 'pool' | 'all' | 'allSettled';
  count: number;
  claim?: 'same' | 'reordered' | 'shifted' | undefined;
  /** The step returns the items in one string. */
  isJoined?: boolean;
  body: Program;
};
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
    type: fc.constantFrom('for', 'collect', 'collect', 'pool', 'all', 'allSettled'),
    count: fc.constantFrom(2, 2, 3),
    claim: fc.constantFrom(undefined, undefined, undefined, undefined, 'same', 'reordered', 'shifted'),
    isJoined: fc.boolean(),
    body,
  });
  const pair = fc.record({
    type: fc.constantFrom('sequence', 'sequence', 'sequence', 'fallback'),
    first: body,
    second: body,
  });
  const cleanUp = fc.record({ type: fc.constantFrom('rethrow', 'finally'), first: body, second: body });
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
  readonly failures: { piece: string; round: number }[] = [];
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
    if (dice >= ([70, 40, 20][this.round] ?? 0)) return piece;
    this.failures.push({ piece, round: this.round });
    throw new PermanentFailure(`${piece} is down`);
  }

  compensate(piece: string): void {
    this.#tokens.delete(`key ${piece}`);
  }
}

async function evaluate(program: Program, place: Place, run: DurableContext, services: Services): Promise<unknown> {
  const { statement, item } = place;
  const part = (inner: Program, suffix: string, index = '') =>
    evaluate(inner, { statement: statement + suffix, item: item + index }, run, services);
  if ('count' in program) {
    const list = () => itemsOf(program, services.round);
    const claim = () => (program.isJoined ? list().join() : list());
    const items = program.claim
      ? await run.step(`claim ${statement}${item}`, claim, { undo: () => undefined })
      : list();
    return loop(program, String(items).split(',').map(Number).values(), (index) =>
      part(program.body, 'l', `-${index}`),
    );
  }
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

function itemsOf({ count, claim }: Loop, round: number): number[] {
  const first = claim === 'reordered' || claim === 'shifted' ? round : 0;
  return Array.from({ length: count }, (_, index) => (first + index) % (claim === 'shifted' ? Infinity : count));
}

async function loop(
  { type, count }: Loop,
  items: Iterable<number>,
  body: (index: number) => Promise<unknown>,
): Promise<void> {
  if (type === 'for') {
    for (const index of items) await body(index);
    return;
  }
  if (type === 'all') return void (await Promise.all([...items].map(body)));
  const errors: unknown[] = [];
  const lane = async (): Promise<void> => {
    for (const index of items) await body(index).catch((error: unknown) => errors.push(error));
  };
  await Promise.all(Array.from({ length: { collect: 1, pool: 2, allSettled: count }[type] }, lane));
  if (errors.length > 0) throw new AggregateError(errors, errors.join());
}

/** Retries until the run succeeds or a retry is refused, and returns the error of each run and refusal. */
async function retried(program: Program, services: Services): Promise<string[]> {
  const errors: string[] = [];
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
      if (error === undefined) return [...errors, 'succeeded'];
      errors.push(error.message);
      expect(error).toMatchObject({ state: 'FAILED' });
      if (++services.round > ROUNDS) return errors;
      const next = await run.retry({ fromFailedStep: true }).catch((refusal: Error) => refusal);
      if (next instanceof Error) return [...errors, next.message];
      run = next;
    }
  } finally {
    await scheduler.close();
  }
}

/** Whether the manual promises that retries of this program succeed, given the failures that it has met. */
function isUnambiguous(program: Program, { failures }: Services): boolean {
  const parts = partsOf(program, 'c');
  const has = (...types: Program['type'][]) => parts.some(([{ type }]) => types.includes(type));
  if (parts.some(([part]) => changesItems(part))) return false;
  if (!has('collect', 'pool', 'allSettled', 'rethrow', 'finally')) return true;
  // The function goes on after a failure. So it needs unique names, and each retry must take a path that it can check.
  const firstFailures = new Set(failures.flatMap(({ piece, round }) => (round === 0 ? piece : [])));
  const failuresIn = (statement: string) => [...firstFailures].filter((piece) => piece.startsWith(statement)).length;
  return (
    !has('with-uuid', 'review') &&
    failures.every(({ piece }) => firstFailures.has(piece)) &&
    parts.every(([part, statement]) => {
      if ('hasItemInName' in part) return part.hasItemInName || !statement.includes('l');
      // These two discard an error while other work is in flight.
      if (part.type === 'all') return failuresIn(statement) < 2;
      if (part.type === 'fallback' && has('all', 'allSettled', 'pool')) return failuresIn(statement) === 0;
      if ('count' in part) return part.type !== 'pool' || 'hasItemInName' in part.body;
      return part.type === 'sequence' || failuresIn(`${statement}b`) === 0;
    })
  );
}

function changesItems(part: Program): part is Loop {
  return 'count' in part && (part.claim ?? 'same') !== 'same';
}

function partsOf(program: Program, statement: string): [Program, string][] {
  const own: [Program, string] = [program, statement];
  if ('first' in program)
    return [own, ...partsOf(program.first, `${statement}a`), ...partsOf(program.second, `${statement}b`)];
  return 'body' in program
    ? [own, ...partsOf(program.body, statement + (program.type === 'child' ? 'c' : 'l'))]
    : [own];
}

/**
 * A new string may be an item or just an id, such as that of a reservation. A retry cannot tell, and trusts a name that
 * was used once. The last test shows this defect.
 */
function hidesItems(program: Program): boolean {
  const isUnnamed = ([part]: [Program, string]) =>
    'hasItemInName' in part && (!part.hasItemInName || part.type === 'review');
  return partsOf(program, 'c').some(
    ([part]) => changesItems(part) && part.isJoined && partsOf(part, '').some(isUnnamed),
  );
}

async function check(program: Program, seed: number): Promise<void> {
  const services = new Services(seed);
  const ends = await retried(program, services);
  expect(services.violations).toEqual([]);
  if (!isUnambiguous(program, services)) return;
  expect(ends.at(-1)).toBe('succeeded');
  // Only a run in which a service has failed may stop on the way.
  const healthy = ends.filter((_end, round) => services.failures.every((failure) => failure.round !== round));
  expect(healthy.join()).not.toContain('the retry stopped');
}

const NAMED: Program = { type: 'step', hasItemInName: true };
const UNNAMED: Program = { type: 'step', hasItemInName: false };
const twice = (type: Loop['type'], body: Program, more?: Partial<Loop>): Program => ({ type, count: 2, body, ...more });
const sequence = (first: Program, second: Program): Program => ({ type: 'sequence', first, second });

/** Few generated programs reach these paths. */
const EXAMPLES: [Program, number][] = [
  [twice('for', { type: 'rethrow', first: NAMED, second: UNNAMED }), 1],
  [
    twice('for', {
      type: 'rethrow',
      first: twice('collect', NAMED),
      second: sequence({ ...UNNAMED, type: 'undoable' }, UNNAMED),
    }),
    266517919,
  ],
  [twice('all', { type: 'rethrow', first: twice('pool', NAMED), second: sequence(NAMED, UNNAMED) }), 2076297650],
  [twice('all', { type: 'finally', first: sequence(NAMED, NAMED), second: UNNAMED }), 8],
  [
    twice('all', { type: 'finally', first: sequence({ ...NAMED, type: 'undoable' }, NAMED), second: UNNAMED }),
    1443708345,
  ],
  [twice('all', { ...NAMED, type: 'with-uuid' }, { claim: 'reordered' }), 6],
  [twice('all', { ...NAMED, type: 'with-uuid' }, { claim: 'reordered', isJoined: true }), 6],
  [twice('for', { ...NAMED, type: 'with-uuid' }, { claim: 'shifted', isJoined: true }), 6],
  [twice('for', UNNAMED, { claim: 'shifted' }), 6],
  [twice('collect', NAMED, { claim: 'same' }), 6],
];

test('across retries, a key, a value and a signal stay with their piece of work', { timeout: 3_600_000 }, async () => {
  const generated = fc
    .oneof(programs(3, fc.boolean()), programs(3, fc.constant(true)))
    .filter((one) => !hidesItems(one));
  await fc.assert(fc.asyncProperty(generated, fc.noShrink(fc.nat()), check), { numRuns: sized(60, 5_000) });
});

test.each(EXAMPLES)('the same holds for example %#', check);

test.fails('known defect: a name that was used once keeps its key when a string chooses another item', () =>
  check(twice('for', UNNAMED, { claim: 'shifted', isJoined: true }), 6));

const TASK: Program = { type: 'task', hasItemInName: true };
const CATCH_CALLS_FAILED_TASK = twice('collect', { type: 'rethrow', first: TASK, second: twice('for', TASK) });

// Decision 0111 explains why a retry cannot tell this program from an unsafe one.
test.fails('known defect: a retry stops if a catch block has called the task that failed', () =>
  check(CATCH_CALLS_FAILED_TASK, 1505002310));

test('a retry that stops after such a catch block gives nothing to other work', async () => {
  const services = new Services(1505002310);
  expect((await retried(CATCH_CALLS_FAILED_TASK, services)).at(-1)).toContain('give the catch block its own function');
  expect(services.violations).toEqual([]);
});
