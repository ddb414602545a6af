import { pathToFileURL } from 'node:url';
import { createCalendar } from '../../runtime/node/calendar.js';
import type * as Sim from '../../sim/user-index.js';
import { flag, parseFlags } from '../flags.js';
import { printRows } from '../tables.js';
import { BUGS, DATABASE_BUGS, scenarioOf, type Bug } from './bugs.js';

const RANGES = 5;
const RANGE_SEEDS = 100;
const RANGE_DISTANCE = 1_000;

const flags = parseFlags('Counts the seeds that a hunt needs to find bugs in ordinary code.', {
  build: flag.text('use this built clone'),
  only: flag.repeated('run only this bug'),
  firstSeed: flag.number('the start of the first range of seeds', 1, 0, 1e9),
  fixedSeeds: flag.number('the seeds for each fixed program', 300, 0, 1e6),
  databases: flag.on('hunt the database bugs instead'),
  json: flag.on('print one JSON document'),
});
const { firstSeed, fixedSeeds } = flags;
const known = flags.databases ? DATABASE_BUGS : BUGS;
const dist = pathToFileURL(`${flags.build ?? '.'}/dist/`);
const { runInlineAsync } = (await import(`${dist.href}sim/user-index.js`)) as typeof Sim;
const calendar = createCalendar();

/** Returns the number of seeds up to the first failure that has the symptom, or Infinity. */
async function seedsToFail(scenario: Sim.Scenario, first: number, count: number, symptom?: RegExp): Promise<number> {
  for (let seed = first; seed < first + count; seed++) {
    const [violation] = (await runInlineAsync(scenario, { seed }, { calendar })).violations;
    if (violation === undefined) continue;
    const isExpected = symptom?.test(violation.message) === true;
    if (!isExpected)
      console.error(`  seed ${seed} of the ${symptom ? 'buggy' : 'fixed'} program: ${violation.message}`);
    if (isExpected || symptom === undefined) return seed - first + 1;
  }
  return Infinity;
}

async function measure(bug: Bug): Promise<{ name: string; seeds: number[]; doesFixPass: boolean }> {
  console.error(`${known.indexOf(bug) + 1}/${known.length} ${bug.name}`);
  const buggy = await scenarioOf(bug, false, dist);
  const seeds = [];
  for (let range = 0; range < RANGES; range++)
    seeds.push(await seedsToFail(buggy, firstSeed + range * RANGE_DISTANCE, RANGE_SEEDS, bug.symptom));
  const doesFixPass = (await seedsToFail(await scenarioOf(bug, true, dist), firstSeed, fixedSeeds)) === Infinity;
  console.error(`  seeds needed: ${seeds.join(' ')}; the fix ${doesFixPass ? 'passes' : 'fails'}`);
  return { name: bug.name, seeds, doesFixPass };
}

const bugs = known.filter(({ name }) => flags.only?.includes(name) ?? true);
if (bugs.length === 0) throw new Error(`--only must be one of ${known.map(({ name }) => name).join(', ')}`);
const results = [];
for (const bug of bugs) results.push(await measure(bug));
const all = results.flatMap(({ seeds }) => seeds);
const shown = (seeds: number): string => (seeds === Infinity ? `>${RANGE_SEEDS}` : String(seeds));
const middle = (seeds: readonly number[]): string => shown(seeds.toSorted((a, b) => a - b)[seeds.length >> 1]!);
if (flags.json) console.log(JSON.stringify(results, undefined, 2));
else {
  printRows(results, {
    bug: ({ name }) => name,
    'seeds needed': ({ seeds }) => seeds.map(shown).join(' '),
    median: ({ seeds }) => middle(seeds),
    [`fix, ${fixedSeeds} seeds`]: ({ doesFixPass }) => (doesFixPass ? 'passes' : 'FAILS'),
  });
  console.log(
    `found in ${all.filter(Number.isFinite).length} of ${all.length} hunts; the median is ${middle(all)} seeds`,
  );
}
if (all.includes(Infinity) || results.some(({ doesFixPass }) => !doesFixPass)) process.exitCode = 1;
