import { createHash } from 'node:crypto';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { sized } from '../../test-support/long-run.fixture.js';
import { defineTask, PermanentFailure, type DurableContext, type StepContext } from '../../tasks/index.js';
import { delay } from '../durable/trial.fixture.js';
import { TestScheduler } from './test-scheduler.js';

/*
 * Retries generated programs until they succeed or are refused, and checks three invariants:
 * 1. No key, random value or signal serves two pieces of work.
 * 2. No piece of work has its effect under two keys, unless it was undone in between.
 * 3. No retry relies on an effect that an earlier run has reversed, in an `undo` or in a `catch` block.
 *
 * A piece of work is one statement of a program, for one item of each loop around it.
 */

const LEAVES = ['step', 'undoable', 'with-uuid', 'task', 'undoable-task', 'review', 'sleep'] as const;
const LOOPS = ['for', 'all', 'collect', 'pool', 'allSettled'] as const;
const PAIRS = ['sequence', 'race', 'later', 'fallback', 'rethrow', 'replace', 'finally'] as const;
const WRAPPERS = [
  'child',
  'undoable-child',
  'refund',
  'deferred',
  'undoable-deferred',
  'deadline',
  'uuid',
  'random',
] as const;

type Leaf = { type: (typeof LEAVES)[number]; hasItemInName: boolean };
/** With `claim`, the items come from a step with a compensation, which returns other items in each retry. */
type Loop = { type: (typeof LOOPS)[number]; count: number; claim: boolean; body: Program };
type Pair = { type: (typeof PAIRS)[number]; first: Program; second: Program };
/**
 * `refund` does a step before its body, and reverses it with another step if the body fails. `deferred` starts a step
 * before its body, and awaits it afterwards. `deadline` throws its own error if the body is slow. `uuid` and `random`
 * draw a value, from which all work in the body derives its keys instead of using `idempotencyKey`.
 */
type Wrapper = { type: (typeof WRAPPERS)[number]; hasItemInName: boolean; body: Program };
type Program = Leaf | Loop | Pair | Wrapper;
/** `needs` lists the effects that the work follows, and so relies on. */
type Place = {
  readonly statement: string;
  readonly item: string;
  readonly needs: readonly Effect[];
  readonly drawn?: string;
};
type Effect = { readonly piece: string; readonly key: string };
type Context = Pick<StepContext, 'idempotencyKey' | 'signal'>;

interface Grammar {
  readonly leaves: readonly Leaf['type'][];
  readonly loops: readonly Loop['type'][];
  readonly pairs: readonly Pair['type'][];
  readonly wrappers: readonly Wrapper['type'][];
  readonly claims: readonly boolean[];
}

const EVERYTHING: Grammar = {
  leaves: [...LEAVES, 'step', 'undoable', 'undoable'],
  loops: LOOPS,
  pairs: [...PAIRS, 'sequence', 'sequence'],
  wrappers: WRAPPERS,
  claims: [false, false, true],
};
const CONCURRENT: Grammar = {
  leaves: ['step', 'step', 'step', 'task', 'sleep'],
  loops: ['all', 'pool'],
  pairs: ['sequence', 'race', 'later', 'fallback', 'replace', 'finally'],
  wrappers: ['refund', 'deadline', 'deferred'],
  claims: [false],
};
const STRAIGHT = { loops: ['for', 'all'], pairs: ['sequence'] } as const;
const WITHOUT_UNDO: Grammar = {
  ...STRAIGHT,
  leaves: ['step', 'with-uuid', 'sleep'],
  wrappers: ['deferred', 'uuid', 'random'],
  claims: [false],
};
const ALL_UNDONE: Grammar = {
  ...STRAIGHT,
  leaves: ['undoable', 'undoable', 'sleep'],
  wrappers: ['undoable-deferred', 'uuid', 'random'],
  claims: [false, true],
};
/** Services fail less in each round, and not at all in the last ones. */
const FAILURES_PER_256 = [60, 40, 20];
const ROUNDS = 6;

function programs(depth: number, grammar: Grammar): fc.Arbitrary<Program> {
  const hasItemInName = fc.boolean();
  const leaf = fc.record({ type: fc.constantFrom(...grammar.leaves), hasItemInName });
  if (depth === 0) return leaf;
  const body = programs(depth - 1, grammar);
  const [count, claim] = [fc.constantFrom(2, 2, 3), fc.constantFrom(...grammar.claims)];
  return fc.oneof(
    leaf,
    { weight: 3, arbitrary: fc.record({ type: fc.constantFrom(...grammar.loops), count, claim, body }) },
    { weight: 5, arbitrary: fc.record({ type: fc.constantFrom(...grammar.pairs), first: body, second: body }) },
    ...grammar.wrappers.map((type) => fc.record({ type: fc.constant(type), hasItemInName, body })),
  );
}

/** The services that a program calls. Like a bank, they ignore a key that they have seen. */
class Services {
  readonly violations: string[] = [];
  round = 0;
  readonly #owners = new Map<string, string>();
  /** The key under which each piece has its effect now. */
  readonly #effects = new Map<string, string>();
  /** The round in which each key's effect was reversed. */
  readonly #reversed = new Map<string, number>();

  constructor(
    private readonly seed: number,
    private readonly losesRefunds: boolean,
  ) {}

  bind(piece: string, what: string, token: string): void {
    const owner = this.#owners.get(token) ?? piece;
    if (owner !== piece) this.violations.push(`one ${what} serves ${owner} and ${piece}`);
    this.#owners.set(token, piece);
  }

  /** Succeeds, is declined, or has its effect and then loses the response. */
  async perform(piece: string, needs: readonly Effect[], context: Context, effect?: () => void): Promise<Effect> {
    const { idempotencyKey: key, signal } = context;
    const [failure = 0, kind = 0, ms = 0] = createHash('sha256').update(`${this.seed} ${piece} ${this.round}`).digest();
    const isLost = this.losesRefunds && this.round === 0 && effect !== undefined;
    const fails = failure < (FAILURES_PER_256[this.round] ?? 0);
    this.bind(piece, 'key', key);
    this.relyOn([...needs, { piece, key }]);
    if (fails && !isLost && kind % 2 === 0) throw new PermanentFailure(`${piece} is declined`);
    if ((this.#effects.get(piece) ?? key) !== key) this.violations.push(`${piece} has its effect twice`);
    this.#effects.set(piece, key);
    effect?.();
    if (ms % 3 > 0) await delay(ms % 3, signal);
    if (fails || isLost) throw new Error(`the response for ${piece} is lost`);
    return { piece, key };
  }

  relyOn(effects: readonly Effect[]): void {
    for (const { piece, key } of effects)
      if ((this.#reversed.get(key) ?? Infinity) < this.round) this.violations.push(`${piece} was reversed`);
  }

  /** Reverses the matching pieces, such as all those of a child. */
  reverse(matches: (piece: string) => boolean): void {
    for (const [piece, key] of this.#effects) {
      if (!matches(piece)) continue;
      this.#effects.delete(piece);
      this.#reversed.set(key, this.round);
    }
  }

  compensate(piece: string, { idempotencyKey }: Context, matches = (other: string) => other === piece): void {
    this.bind(`the undo of ${piece} in round ${this.round}`, 'key', idempotencyKey);
    this.reverse(matches);
  }
}

/** Returns the effects that later work relies on. */
async function evaluate(program: Program, place: Place, run: DurableContext, services: Services): Promise<Effect[]> {
  const { statement, item, needs, drawn } = place;
  const part = (inner: Program, suffix: string, more: readonly Effect[] = [], index = '') =>
    evaluate(
      inner,
      { ...place, statement: statement + suffix, item: item + index, needs: [...needs, ...more] },
      run,
      services,
    );
  if (program.type === 'uuid' || program.type === 'random')
    return evaluate(program.body, { ...place, drawn: String(run[program.type]()) }, run, services);
  if ('count' in program) {
    const list = (first: number) => Array.from({ length: program.count }, (_, index) => first + index).join();
    const items = program.claim ? await run.step('claim', () => list(services.round), { undo: () => 0 }) : list(0);
    return loop(program, items.split(',').values(), (index) => part(program.body, 'l', [], `-${index}`));
  }
  if (program.type === 'deferred' || program.type === 'undoable-deferred') {
    const piece = `${statement} ${item}`;
    const undo = (_result: unknown, context: Context) => services.compensate(piece, context);
    const options = program.type === 'deferred' ? {} : { undo };
    const step = run.step(piece, (context) => services.perform(piece, needs, keyed(context, piece, drawn)), options);
    return [...(await part(program.body, 'd')), await step];
  }
  if ('first' in program) return pair(program, part(program.first, 'a'), (more) => part(program.second, 'b', more));
  const piece = `${statement} ${item}`;
  const name = program.hasItemInName ? piece : 'work';
  const perform = (context: Context) => services.perform(piece, needs, keyed(context, piece, drawn));
  const undo = (_result: unknown, context: Context) => services.compensate(piece, context);
  const own = (effect: unknown): Effect[] => {
    services.bind(piece, 'key', (effect as Effect).key);
    return [effect as Effect];
  };
  switch (program.type) {
    case 'sleep':
      return run.sleep(name, { ms: 2 }).then(() => []);
    case 'review': {
      const review = await run.waitFor<string>('review', { timeoutMs: 10 });
      if (review !== undefined) services.bind(piece, 'signal', review);
      return [];
    }
    case 'with-uuid': {
      const id = run.uuid();
      return own(await run.step(name, (context) => (services.bind(piece, 'uuid', id), perform(context))));
    }
    case 'step':
    case 'undoable':
      return own(await run.step(name, perform, program.type === 'step' ? {} : { undo }));
    case 'task':
    case 'undoable-task':
      return own(
        await run.call(name, defineTask('work'), { piece, needs, drawn }, program.type === 'task' ? {} : { undo }),
      );
    case 'deadline': {
      const missed = run.sleep(`deadline ${piece}`, { ms: 2 * 4 ** services.round });
      return Promise.race([part(program.body, 't'), missed.then(() => reject(new Error('too late')))]);
    }
    case 'refund': {
      const charge = own(await run.step(name, perform));
      const reverse = () => services.reverse((other) => other === piece);
      return part(program.body, 'r', charge).then(
        (effects) => [...charge, ...effects],
        (error: unknown) =>
          run
            .step(name, (context) => services.perform(`refund ${piece}`, [], context, reverse))
            .then(() => reject(error)),
      );
    }
    default: {
      const isInside = (other: string) => new RegExp(`(^| )${statement}c\\S* ${item}(-|$)`).test(other);
      const undoChild = (_result: unknown, context: Context) => services.compensate(piece, context, isInside);
      const input = { program: program.body, place: { ...place, statement: `${statement}c` } };
      const options = program.type === 'child' ? {} : { undo: undoChild };
      return (await run.call(name, defineTask('main'), input, options)) as Effect[];
    }
  }
}

function keyed({ idempotencyKey, signal }: Context, piece: string, drawn: string | undefined): Context {
  return { idempotencyKey: drawn === undefined ? idempotencyKey : `${drawn} ${piece}`, signal };
}

function reject(error: unknown): Promise<never> {
  return Promise.reject(error as Error);
}

async function pair(
  { type }: Pair,
  first: Promise<Effect[]>,
  second: (needs?: readonly Effect[]) => Promise<Effect[]>,
): Promise<Effect[]> {
  if (type === 'race') return Promise.race([first, second()]);
  if (type === 'later') return [...(await second()), ...(await first)];
  if (type === 'finally') return first.finally(second);
  if (type === 'sequence') return first.then(async (effects) => [...effects, ...(await second(effects))]);
  return first.catch(async (error: unknown) => {
    const effects = await second();
    return type === 'fallback' ? effects : reject(type === 'rethrow' ? error : new Error('replaced'));
  });
}

async function loop(
  { type, count }: Loop,
  items: Iterable<string>,
  body: (index: string) => Promise<Effect[]>,
): Promise<Effect[]> {
  if (type === 'all') return (await Promise.all([...items].map(body))).flat();
  const [effects, errors] = [[] as Effect[], [] as unknown[]];
  const collect = (error: unknown) => (type === 'for' ? reject(error) : (errors.push(error), []));
  const lane = async (): Promise<void> => {
    for (const index of items) effects.push(...(await body(index).catch(collect)));
  };
  await Promise.all(Array.from({ length: { for: 1, collect: 1, pool: 2, allSettled: count }[type] }, lane));
  if (errors.length > 0) throw new AggregateError(errors, errors.join());
  return effects;
}

/** Returns `succeeded`, the refusal, or the error of the last round. */
async function retried(program: Program, services: Services): Promise<string> {
  const scheduler = new TestScheduler({ log: () => undefined });
  const options = { retry: { maxAttempts: 2, initialMs: 1 } };
  const work = ({ piece, needs, drawn }: Pick<Effect, 'piece'> & Pick<Place, 'needs' | 'drawn'>, context: Context) =>
    services.perform(piece, needs, keyed(context, piece, drawn));
  scheduler.handle('work', work, options);
  const main = scheduler.durable(
    'main',
    (input: { program: Program; place: Place }, run) => {
      if (!JSON.stringify(input.program).includes('"review"')) run.allowUnread('review');
      return evaluate(input.program, input.place, run, services);
    },
    options,
  );
  await scheduler.start();
  try {
    let run = await main.submit({ program, place: { statement: 's', item: 'i', needs: [] } }, { delayMs: 1 });
    for (const count of [1, 2, 3]) await run.signal('review', `review ${count}`);
    for (;;) {
      const end = await run.result().catch((error: Error) => error);
      if (!(end instanceof Error)) return (services.relyOn(end), 'succeeded');
      expect(end).toMatchObject({ state: 'FAILED' });
      if (++services.round === ROUNDS) return end.message;
      // No generated work reverses a review, so the retry may keep the earlier ones.
      const keepOthers = end.message.includes('returned without reading a signal');
      const next = await run
        .retry({ fromFailedStep: true, repeat: ['same:signals'], keepOthers })
        .catch((refusal: Error) => refusal);
      if (next instanceof Error)
        return (expect(next.message).toMatch(/came after the failure|run\.uuid\(\)|its child has steps/), next.message);
      run = next;
    }
  } finally {
    await scheduler.close();
  }
}

async function check(program: Program, seed: number, losesRefunds = false): Promise<string> {
  const services = new Services(seed, losesRefunds);
  const end = await retried(program, services);
  expect(services.violations).toEqual([]);
  return end;
}

test('a step in the background does not run again after a refund whose response was lost', async () => {
  const step = { type: 'step', hasItemInName: false } as const;
  const body = { type: 'refund', hasItemInName: false, body: { type: 'later', first: step, second: step } } as const;
  expect(await check({ type: 'for', count: 2, claim: false, body }, 16)).toContain('"work#4" came after');
});

test('a parent whose child has a half-done loser is retried without repeating a step', async () => {
  const leaf = (type: Leaf['type']) => ({ type, hasItemInName: true });
  const sleeps = { type: 'for', count: 3, claim: false, body: leaf('sleep') } as const;
  const order = { type: 'sequence', first: leaf('undoable'), second: leaf('review') } as const;
  const body = { type: 'race', first: order, second: sleeps } as const;
  expect(await check({ type: 'child', hasItemInName: true, body }, 1)).toContain('without compensating');
});

const seeds = fc.noShrink(fc.nat());

test('retries of any program keep the three invariants', { timeout: 3_600_000 }, async () => {
  const property = fc.property(programs(3, EVERYTHING), seeds, async (program, seed) => {
    await check(program, seed);
  });
  await fc.assert(property, { numRuns: sized(40, 2_000) });
});

test(
  'retries of programs that use a drawn value as a key keep the three invariants',
  { timeout: 3_600_000 },
  async () => {
    const property = fc.property(
      fc.constantFrom('uuid', 'random'),
      programs(2, EVERYTHING),
      seeds,
      async (type, body, seed) => {
        await check({ type, hasItemInName: false, body }, seed);
      },
    );
    await fc.assert(property, { numRuns: sized(20, 1_000) });
  },
);

// Fewer than one in a thousand of the programs above loses the response of a refund during concurrent work.
test('retries after a refund whose response was lost keep the three invariants', { timeout: 3_600_000 }, async () => {
  const property = fc.property(programs(2, CONCURRENT), seeds, async (body, seed) => {
    await check({ type: 'refund', hasItemInName: false, body }, seed, true);
  });
  await fc.assert(property, { numRuns: sized(20, 2_000) });
});

test.each([
  ['no step has an undo', WITHOUT_UNDO],
  ['every step has an undo', ALL_UNDONE],
])('a function that does not go on after a failure is never refused if %s', { timeout: 3_600_000 }, (_if, grammar) => {
  const property = fc.property(programs(3, grammar), seeds, async (program, seed) => {
    expect(await check(program, seed)).toBe('succeeded');
  });
  return fc.assert(property, { numRuns: sized(10, 2_000) });
});
