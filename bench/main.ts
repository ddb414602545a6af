import { cpus } from 'node:os';
import { formatNumber } from '../terminal/output.js';
import { measureCheckers } from './checkers.js';
import { flag, parseFlags } from './flags.js';
import { measurePlacements } from './placements.js';
import { compareWithReleases, LAST_RELEASE } from './release/compare.js';
import { measureGossip, measureScaling, measureSimulation, type Figure } from './simulation.js';
import { printRows } from './tables.js';
import { measureTransactions } from './transactions.js';

type Measure = (log: (what: string) => void) => Promise<readonly Figure[]> | readonly Figure[];

const SECTIONS: Readonly<Record<string, readonly [title: string, measure: Measure]>> = {
  release: ['compared with other builds, all cores', (log) => compareWithReleases({ against, rounds, seeds }, log)],
  simulation: ['one core, fingerprint on', measureSimulation],
  scaling: ['many nodes', measureScaling],
  gossip: ['a large group', measureGossip],
  checkers: ['linearizability checks, one core', measureCheckers],
  transactions: ['transaction checks, one core', measureTransactions],
  placements: ['one thread per node, compared with two nodes in one thread', measurePlacements],
};

const flags = parseFlags(
  'Measures the simulator and the checkers.',
  {
    against: flag.repeated(`a commit or a built clone for the release section, instead of ${LAST_RELEASE}`),
    rounds: flag.number('alternating rounds in the release section', 3, 1, 99),
    seeds: flag.number('seeds of `hunt raft` in the release section; scheduler-raft gets a fifth', 100, 1, 10_000),
    json: flag.on('print one JSON document'),
  },
  Object.keys(SECTIONS),
);
const { against = [LAST_RELEASE], rounds, seeds, json, sections } = flags;
const machine = { processor: cpus()[0]?.model ?? 'unknown processor', cores: cpus().length, node: process.version };
if (!json) console.log(`${machine.processor}, ${machine.cores} cores, Node ${machine.node}`);
const figures: Record<string, readonly Figure[]> = {};
for (const [section, [title, measure]] of Object.entries(SECTIONS)) {
  if (!sections.includes(section)) continue;
  figures[section] = await measure((what) => console.error(`measuring: ${what}`));
  if (json) continue;
  printRows(figures[section], {
    [title]: ({ name }) => name,
    figure: ({ value }) => formatNumber(value),
    unit: ({ unit }) => unit,
  });
}
if (json) console.log(JSON.stringify({ ...machine, figures }, null, 2));
process.exit(0);
