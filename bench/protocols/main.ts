import { pathToFileURL } from 'node:url';
import { createCalendar } from '../../runtime/node/calendar.js';
import type * as Sim from '../../sim/index.js';
import { flag, parseFlags } from '../flags.js';
import { printTable } from '../tables.js';
import { CHAIN_BUGS, chainReplication } from './chain.js';
import { paxos, PAXOS_BUGS } from './paxos.js';

const flags = parseFlags('Counts the seeds that the standard faults need to find classic bugs in two protocols.', {
  build: flag.text('use the simulator of this built clone'),
  firstSeed: flag.number('the first seed', 1, 0, 1e9),
  seeds: flag.number('the seeds for each bug', 200, 1, 1e6),
  correctSeeds: flag.number('the seeds for each correct protocol', 1000, 0, 1e6),
});
const { build = '.', firstSeed, seeds, correctSeeds } = flags;
const { runInline } = (await import(pathToFileURL(`${build}/dist/sim/index.js`).href)) as typeof Sim;
const calendar = createCalendar();

/** Returns a row of the table, and whether any seed failed. */
function hunt(scenario: Sim.Scenario, count: number): { row: string[]; hasFailed: boolean } {
  console.error(scenario.name);
  const failures = Array.from({ length: count }, (_, n) => firstSeed + n).flatMap((seed) => {
    const [violation] = runInline(scenario, { seed }, { calendar }).violations;
    return violation === undefined ? [] : [{ seed, property: violation.property }];
  });
  const [first] = failures;
  return {
    row: [scenario.name, String(first?.seed ?? 'none'), `${failures.length} of ${count}`, first?.property ?? ''],
    hasFailed: first !== undefined,
  };
}

const buggy = [...PAXOS_BUGS.map(paxos), ...CHAIN_BUGS.map(chainReplication)].map((scenario) => hunt(scenario, seeds));
const correct = [paxos(null), chainReplication(null)].map((scenario) => hunt(scenario, correctSeeds));
const rows = [...buggy, ...correct].map(({ row }) => row);
printTable(['scenario', 'first failing seed', 'failing seeds', 'property'], rows);
console.log(`found ${buggy.filter(({ hasFailed }) => hasFailed).length} of ${buggy.length} bugs in ${seeds} seeds`);
if (correct.some(({ hasFailed }) => hasFailed)) process.exitCode = 1;
