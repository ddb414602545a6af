import { writeFileSync } from 'node:fs';
import { createCalendar } from '../runtime/node/calendar.js';
import type { RaftParameters } from '../protocols/raft/index.js';
import { tryConnectivity, type Timing } from '../props/raft/connectivity-trial.js';
import { CONNECTIVITY_CASES, type ConnectivityCase } from '../props/raft/partial-connectivity.js';
import { flag, parseFlags } from './flags.js';
import { quantile } from './papers/statistics.js';

/** The output of `npm run bench -- connectivity --json`, shown in docs/reference/partial-connectivity.md. */
export interface Connectivity {
  readonly version: 1;
  readonly trials: number;
  readonly timing: Timing;
  readonly protections: readonly string[];
  readonly cases: readonly {
    readonly name: string;
    readonly describes: string;
    readonly expects: string;
    readonly found: Readonly<Record<string, Figures>>;
  }[];
}

export interface Figures {
  /** The number of trials in which the group never had a working leader during the fault. */
  readonly without: number;
  /**
   * The median downtime. It covers only the trials in which the group had a working leader, and is null if there were
   * none.
   */
  readonly medianMs: number | null;
  readonly worstMs: number | null;
  /**
   * A group may hold further elections after it has recovered from the fault. `unstable` counts the trials with such
   * elections. `laterElections` is the mean number of such elections per trial.
   */
  readonly unstable: number;
  readonly laterElections: number;
  readonly longestGapMs: number;
  readonly reads: number;
}

/** etcd's default election timeout and heartbeat interval. */
const TIMING: Timing = { electionTimeoutMs: { min: 1000, max: 2000 }, heartbeatMs: 100 };

const PROTECTIONS: Readonly<Record<string, Partial<RaftParameters>>> = {
  all: {},
  'without preVote': { preVote: false },
  'without leaderStickiness': { leaderStickiness: false },
  'without either': { preVote: false, leaderStickiness: false },
  'without checkQuorum': { checkQuorum: false },
  'without checkDisk': { checkDisk: false },
  none: { preVote: false, leaderStickiness: false, checkQuorum: false, checkDisk: false },
};

const calendar = createCalendar();

const { trials, json } = parseFlags('Measures how long a five-node group has no working leader, in simulated time.', {
  trials: flag.number('the trials of each case', 40, 1, 1e6),
  json: flag.text('write the results to this file instead of printing them'),
});
const document: Connectivity = {
  version: 1,
  trials,
  timing: TIMING,
  protections: Object.keys(PROTECTIONS),
  cases: CONNECTIVITY_CASES.map((tried) => {
    process.stderr.write(`measuring: ${tried.name}\n`);
    const found = Object.entries(PROTECTIONS).map(
      ([name, protections]) => [name, measure(tried, protections)] as const,
    );
    const { name, describes, expects } = tried;
    return { name, describes, expects, found: Object.fromEntries(found) };
  }),
};
const text = `${JSON.stringify(document, null, 1)}\n`;
if (json === undefined) process.stdout.write(text);
else writeFileSync(json, text);

function measure(tried: ConnectivityCase, protections: Partial<RaftParameters>): Figures {
  const results = Array.from({ length: trials }, (_, n) =>
    tryConnectivity(tried, TIMING, protections, n + 1, calendar),
  );
  const violation = results.flatMap(({ violations }) => violations)[0];
  if (violation !== undefined) throw new Error(`${tried.name}: ${violation.property}: ${violation.message}`);
  const downtimes = results.flatMap(({ downtimeMs }) => (downtimeMs === undefined ? [] : [downtimeMs]));
  const later = results.map(({ laterElections }) => laterElections);
  const sum = (numbers: readonly number[]): number => numbers.reduce((total, one) => total + one, 0);
  return {
    without: trials - downtimes.length,
    medianMs: downtimes.length === 0 ? null : Math.round(quantile(downtimes, 0.5)),
    worstMs: downtimes.length === 0 ? null : Math.round(Math.max(...downtimes)),
    unstable: later.filter((elections) => elections > 0).length,
    laterElections: sum(later) / trials,
    longestGapMs: Math.round(Math.max(...results.map(({ longestGapMs }) => longestGapMs))),
    reads: sum(results.map(({ reads }) => reads)),
  };
}
