// Compares the search on real servers with a model that tries every order with one interruption.
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { sized } from '../../../test-support/long-run.fixture.js';
import { hasDatabases, serviceScenario } from '../../database/database.fixture.js';
import { searchedRuns } from './search.fixture.js';

/** `x` and `y` are rows, and `r` is a Redis key. A write stores all that its request has read. */
type Cell = 'x' | 'y' | 'r';
type Step = readonly ['read' | 'write' | 'writeIfEmpty', Cell] | readonly ['noise' | 'begin' | 'commit'];
type Program = readonly (readonly Step[])[];

const steps = fc.array(
  fc.oneof(
    {
      weight: 5,
      arbitrary: fc.tuple(
        fc.constantFrom('read', 'read', 'write', 'write', 'writeIfEmpty'),
        fc.constantFrom('x', 'x', 'y', 'r'),
      ),
    },
    fc.constant(['noise']),
  ),
  { minLength: 2, maxLength: 4 },
);
const request = fc.oneof(
  { weight: 2, arbitrary: steps },
  steps.map((list) => [['begin'], ...list, ['commit']]),
);
const programs = fc.array(request, { minLength: 2, maxLength: sized(2, 3) }) as fc.Arbitrary<Program>;

/** Runs parts of requests under READ COMMITTED. Returns undefined if one would wait for a row lock. */
function outcomeOf(program: Program, parts: readonly (readonly [id: number, from?: number, to?: number])[]) {
  const cells = { x: '', y: '', r: '' };
  const seen = program.map((): string[] => []);
  const uncommitted = new Map<number, Partial<typeof cells>>();
  for (const [id, from, to] of parts)
    for (const [verb, cell] of program[id]!.slice(from, to)) {
      const own = uncommitted.get(id);
      if (verb === 'begin') uncommitted.set(id, {});
      if (verb === 'commit' && uncommitted.delete(id)) Object.assign(cells, own);
      if (verb === 'read') seen[id]!.push(own?.[cell] ?? cells[cell]);
      if (verb !== 'write' && (verb !== 'writeIfEmpty' || seen[id]!.at(-1))) continue;
      if ([...uncommitted.values()].some((rows) => rows !== own && cell in rows)) return undefined;
      ((cell !== 'r' && own) || cells)[cell] = `${id}(${seen[id]!.join()})`;
    }
  return JSON.stringify([seen, Object.values(cells)]);
}

function permutations(ids: readonly number[]): number[][] {
  return ids.length === 0
    ? [[]]
    : ids.flatMap((id, n) => permutations(ids.toSpliced(n, 1)).map((rest) => [id, ...rest]));
}

function bruteForce(program: Program): Set<string | undefined> {
  const outcomes = new Set<string | undefined>();
  const whole = (ids: number[]) => ids.map((id) => [id] as const);
  for (const order of permutations([...program.keys()]))
    for (const [place, id] of order.entries())
      for (let end = place + 1; end <= order.length; end++)
        for (const cut of program[id]!.keys()) {
          const inside = order.slice(place + 1, end);
          const parts = [
            ...whole(order.slice(0, place)),
            [id, 0, cut],
            ...whole(inside),
            [id, cut],
            ...whole(order.slice(end)),
          ];
          outcomes.add(outcomeOf(program, parts as never));
        }
  outcomes.delete(undefined);
  return outcomes;
}

function scenarioOf(program: Program, onOutcome: (outcome: string) => void) {
  // Each request has its own Redis connection, because a shared one rules out some of the model's orders.
  const routes = `
    async run(id) {
      const [seen, session] = [[], await pool.connect()];
      const query = queryOn(session);
      for (const [verb, cell] of ${JSON.stringify(program)}[id]) {
        const value = id + '(' + seen.join() + ')';
        if (cell === undefined) await query(verb === 'noise' ? 'insert into audit values (1)' : verb);
        else if (verb === 'read') seen.push(await read(cell, query, caches[id]));
        else if (verb === 'writeIfEmpty' && seen.at(-1)) continue;
        else await (cell === 'r' ? caches[id].set('r', value) : query('update cells set v = $2 where k = $1', cell, value));
      }
      session.release();
      return seen;
    },
    state: () => Promise.all([...'xyr'].map((cell) => read(cell, query, redis))),`;
  const service = {
    init: "create table audit (n int); create table cells (k text primary key, v text); insert into cells values ('x', ''), ('y', '')",
    hasRedis: true,
    routes,
    background: `const caches = [redis, redis.duplicate(), redis.duplicate()];
      const read = async (cell, query, cache) =>
        cell === 'r' ? ((await cache.get('r')) ?? '') : (await query('select v from cells where k = $1', cell))[0].v;`,
    client: `const seen = await Promise.all([${[...program.keys()].join()}].map((id) => call('run', id).catch(String)));
      observe({ type: 'outcome', text: JSON.stringify([seen, await call('state')]) });`,
  };
  const collect = () => ({ observe: ({ observation }) => void onOutcome(observation.text) });
  return serviceScenario(service, { properties: { always: { collect } }, healMs: 100 });
}

it.skipIf(!hasDatabases)('reaches every outcome that one interruption can have', { timeout: 1_800_000 }, async () => {
  const property = fc.property(programs, async (program) => {
    const missing = bruteForce(program);
    const scenario = scenarioOf(program, (outcome) => missing.delete(outcome));
    // Only a branch can hide a conflict from the observed runs. Otherwise the counted orders must be enough.
    const hasSpares = program.flat().some(([verb]) => verb === 'writeIfEmpty');
    for await (const _ of searchedRuns(scenario, { hasSpares, count: program.length === 2 ? 40 : 400 }))
      if (missing.size === 0) break;
    expect([...missing]).toEqual([]);
  });
  const writeSkew: Program = [
    [['begin'], ['read', 'x'], ['write', 'y'], ['write', 'r'], ['commit']],
    [['read', 'r'], ['noise'], ['read', 'y'], ['write', 'x']],
  ];
  await fc.assert(property, {
    numRuns: sized(2, 40),
    examples: [[writeSkew]],
    endOnFailure: true,
  });
});
