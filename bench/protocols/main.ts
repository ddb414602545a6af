// `npm run bench -- protocols` counts the seeds that the standard faults need to find classic bugs in two protocols.
import { pathToFileURL } from 'node:url';
import { createCalendar } from '../../runtime/node/calendar.js';
import type * as Sim from '../../sim/index.js';
import { processOutput, renderTable } from '../../terminal/output.js';
import { parseFlags, wholeNumbers } from '../flags.js';
import { CHAIN_BUGS, chainReplication } from './chain.js';
import { paxos, PAXOS_BUGS } from './paxos.js';

const { values } = parseFlags({
  options: {
    build: { type: 'string', default: '.' },
    'first-seed': { type: 'string', default: '1' },
    seeds: { type: 'string', default: '200' },
    'correct-seeds': { type: 'string', default: '1000' },
  },
});
const firstSeed = wholeNumbers('first-seed', values['first-seed'], 0, 1e9)[0]!;
const seeds = wholeNumbers('seeds', values.seeds, 1, 1e6)[0]!;
const correctSeeds = wholeNumbers('correct-seeds', values['correct-seeds'], 0, 1e6)[0]!;
const { runInline } = (await import(pathToFileURL(`${values.build}/dist/sim/index.js`).href)) as typeof Sim;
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

const buggy = [...PAXOS_BUGS.map((bug) => paxos(bug)), ...CHAIN_BUGS.map(chainReplication)].map((scenario) =>
  hunt(scenario, seeds),
);
const correct = [paxos(null), chainReplication(null)].map((scenario) => hunt(scenario, correctSeeds));
const output = processOutput();
const rows = [...buggy, ...correct].map(({ row }) => row);
output.print(renderTable(output, ['scenario', 'first failing seed', 'failing seeds', 'property'], rows, [1, 2]));
output.print(`found ${buggy.filter(({ hasFailed }) => hasFailed).length} of ${buggy.length} bugs in ${seeds} seeds`);
if (correct.some(({ hasFailed }) => hasFailed)) process.exitCode = 1;
