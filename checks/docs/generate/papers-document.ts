import type { FalsePositives } from '../../../bench/papers/lifeguard.js';
import type { PapersDocument } from '../../../bench/papers/papers.js';
import { barPlot } from '../../../web/report/bar-plot.js';
import { table } from './markdown-table.js';
import type { Estimate } from '../../../bench/papers/statistics.js';

/** The Raft paper quotes these results in its discussion of figure 16. The keys are election timeout ranges. */
const FIGURE_16: Readonly<Record<string, string>> = Object.freeze({
  '150-150': 'over 10 s',
  '150-155': 'median 287 ms',
  '150-200': 'worst of 1,000: 513 ms',
  '12-24': 'mean 35 ms, worst 152 ms',
});

export interface PapersPages {
  /** docs/reference/papers.md */
  readonly text: string;
  /** SVG charts by file name, for docs/images. */
  readonly pictures: Readonly<Record<string, string>>;
}

/** Generates the page and its charts from the results of `npm run bench -- papers --json`. */
export function papersPages(measured: PapersDocument): PapersPages {
  const text = [INTRODUCTION, swimSection(measured), lifeguardSection(measured), raftSection(measured)].join('\n\n');
  return {
    text: `${text}\n`,
    pictures: {
      'papers-swim.svg': standalone(swimPlot(measured)),
      'papers-lifeguard.svg': standalone(lifeguardPlot(measured)),
      'papers-raft.svg': standalone(raftPlot(measured)),
    },
  };
}

const INTRODUCTION = `# Reproducing the SWIM, Lifeguard and Raft papers

This page repeats experiments from the three papers with Orrery's production code, and compares the results with the published ones. The
experiments run in simulated time, so the results are the same on every machine.

\`\`\`sh
npm run bench -- papers --json bench/papers/papers.json
npm run docs    # regenerates this page
\`\`\`

Each tolerance (±) is three standard errors, so the true value lies outside it about once in 370 times. To compare with a published figure that
was itself measured in the same number of trials, as in Raft's figure 16, multiply the tolerance by 1.4. The test suite repeats these
experiments with fewer trials (\`bench/papers/papers.sim.test.ts\`).`;

function withTolerance({ mean, tolerance }: Estimate, digits: number): string {
  return `${mean.toFixed(digits)} ± ${tolerance.toFixed(digits)}`;
}

function swimSection({ swim: { detection, gaps, load } }: PapersDocument): string {
  const { members, periods, paper, paperFinite, tail } = detection;
  const rows = [
    [
      'periods until the first probe',
      withTolerance(periods, 3),
      `${paper.toFixed(3)}; ${paperFinite.toFixed(3)} in a group of ${members}`,
    ],
    ...tail.map((one) => [
      `fraction not probed after period ${one.periods}`,
      withTolerance(one.share, 4),
      `e^-${one.periods} = ${one.paper.toFixed(4)}`,
    ]),
  ];
  return [
    '## SWIM (Das, Gupta, Motivala, DSN 2002)',
    `One of ${members} members crashes. The benchmark counts whole protocol periods until another member probes it, over ${periods.trials} trials.`,
    table(['first detection', 'measured', 'paper'], rows),
    '![SWIM: time until a crashed member is first probed](../images/papers-swim.svg)',
    'With n other members, each member should probe every other at least once in 2n - 1 periods. These are the longest gaps over 2,000 periods:',
    table(
      ['members', 'longest gap (periods)', 'bound'],
      gaps.map((gap) => [`${gap.members}`, `${gap.worst}`, `${gap.bound}`]),
    ),
    'The load should not depend on the size of the group. These are the messages received per member and period in an idle group:',
    table(
      ['members', 'mean', 'busiest member'],
      load.map((one) => [`${one.members}`, one.messagesPerPeriod.toFixed(2), one.most.toFixed(2)]),
    ),
  ].join('\n\n');
}

/** Returns the false positives of each configuration per seed, summed over all stress levels. */
function totalsOf({ lifeguard: { cells, seeds } }: PapersDocument): [string, FalsePositives[]][] {
  const names = Object.keys(cells[0]?.found ?? {});
  return names.map((name) => {
    const totals = Array.from({ length: seeds }, (_, n) => {
      const found = cells.map((cell) => cell.found[name]?.[n] ?? { anywhere: 0, atHealthy: 0 });
      return { anywhere: sum(found, 'anywhere'), atHealthy: sum(found, 'atHealthy') };
    });
    return [name, totals];
  });
}

function sum(found: readonly FalsePositives[], of: keyof FalsePositives): number {
  return found.reduce((total, one) => total + one[of], 0);
}

/**
 * Formats how many times fewer false positives a configuration has than plain SWIM. Also shows how that factor varies
 * between seeds.
 */
function fewer(plain: readonly FalsePositives[], found: readonly FalsePositives[], of: keyof FalsePositives): string {
  const times = (most: number, count: number): string => (count === 0 ? `${most}/0` : (most / count).toFixed(1));
  const bySeed = found
    .map((one, n) => ({ most: plain[n]?.[of] ?? 0, count: one[of] }))
    .sort((a, b) => a.most * b.count - b.most * a.count);
  const [least, most] = [bySeed[0], bySeed.at(-1)].map((one) => times(one?.most ?? 0, one?.count ?? 0));
  return `${times(sum(plain, of), sum(found, of))} times (${least} to ${most})`;
}

function lifeguardSection(measured: PapersDocument): string {
  const { members, seeds, cells, detection } = measured.lifeguard;
  const totals = totalsOf(measured);
  const plain = totals[0]?.[1] ?? [];
  const cellRows = cells.map(({ stressed, blockedMs, found }) => [
    `${stressed}`,
    `${blockedMs}`,
    ...totals.map(([name]) => `${sum(found[name] ?? [], 'anywhere')}`),
  ]);
  return [
    '## Lifeguard (Dadgar, Phillips, Currey, DSN 2018)',
    `The group has ${members} members and runs for 120 s, with memberlist's LAN timings. Alpha is 5 and beta is 6, unless stated otherwise.

Some members are stressed as in the paper. They alternate between being blocked and running normally for ${cells[0]?.runMs ?? 0} ms. A blocked member neither
sends nor receives, but its timers still fire. This is the \`hold\` fault. \`pause\` and \`slow-node\` cause no false positives, because the member then
handles its queued responses before its timers.

The table counts how often any member declares a healthy member dead, over ${seeds} seeds per cell.`,
    table(['stressed members', 'blocked (ms)', ...totals.map(([name]) => name)], cellRows),
    `The next table sums all rows. The ranges in parentheses are over the seeds.`,
    table(
      ['', 'false positives', 'reduction from SWIM', 'reported by healthy members', 'reduction from SWIM'],
      totals.map(([name, found]) => [
        name,
        `${sum(found, 'anywhere')}`,
        fewer(plain, found, 'anywhere'),
        `${sum(found, 'atHealthy')}`,
        fewer(plain, found, 'atHealthy'),
      ]),
    ),
    '![Lifeguard: false positives under stress](../images/papers-lifeguard.svg)',
    `The paper reports 50 to 100 times fewer false positives with all of Lifeguard, and 20 times fewer with alpha 4.

The next table shows the time to detect a real crash among 100 unstressed members. Every configuration sees the same crashes.`,
    table(
      [
        '',
        'crashes',
        'first detection, median (range)',
        'faster than SWIM',
        'faster, from first suspicion',
        'known to all, median',
        'p99',
      ],
      Object.entries(detection).map(([name, one]) => [
        name,
        `${one.trials}`,
        `${seconds(one.firstMedianMs)} (${one.firstMedianRangeMs.map(seconds).join(' to ')})`,
        ...[one.sooner, one.soonerFromSuspicion].map(({ mean, tolerance }) =>
          name === 'SWIM' ? '' : `${(100 * mean).toFixed(1)} ± ${(100 * tolerance).toFixed(1)} %`,
        ),
        seconds(one.allMedianMs),
        seconds(one.allP99Ms),
      ]),
    ),
    `The paper reports 20 % faster detection with alpha 4. That holds from the first suspicion onwards, where the lower alpha shortens the wait from five timeouts
to four. Before that, it takes about 2 s until a probe of the crashed member fails, regardless of alpha. With memberlist's timings, the overall
gain is therefore always below 20 %.`,
  ].join('\n\n');
}

function seconds(ms: number): string {
  return `${(ms / 1000).toFixed(2)} s`;
}

function nameOfRange({ range: { minMs, maxMs } }: PapersDocument['raft'][number]): string {
  return `${minMs}-${maxMs}`;
}

function raftSection({ raft }: PapersDocument): string {
  const rows = raft.map((line) => [
    `${nameOfRange(line)} ms`,
    `${line.trials}`,
    `${line.medianMs.toFixed(0)} (${line.medianRangeMs.map((ms) => ms.toFixed(0)).join(' to ')})`,
    withTolerance(line.mean, 1),
    `${line.worstMs.toFixed(0)}`,
    FIGURE_16[nameOfRange(line)] ?? '',
  ]);
  return [
    '## Raft, figure 16 (Ongaro, Ousterhout, USENIX ATC 2014)',
    `The experiment measures the time without a leader after the leader crashes.

- There are five members, with PreVote disabled. The followers have logs of different lengths, and two of them cannot be elected.
- The leader crashes at a random point in its heartbeat interval, which is half the minimum election timeout.
- A broadcast takes about 13 ms until the last response, and about 8 ms until the second response, which completes a majority. A request takes
  1.7 to 2.7 ms, the disk write up to 2 ms, and the response 1.5 to 11 ms.
- Election timeouts are whole milliseconds. A trial that has no leader after 20 s counts as 20 s.
- Orrery rejects a timeout range without randomness (150-150). That trial overrides the range after validation and starts with a leader.

The paper does not break down its broadcast time. **The breakdown above was fitted**: about ten breakdowns were tried, and this one was chosen because it
reproduces the three results that the paper states in its text.`,
    table(['election timeout', 'trials', 'median in ms (range)', 'mean in ms', 'worst in ms', 'paper'], rows),
    '![Raft: downtime by election timeout](../images/papers-raft.svg)',
    `Two rows are sensitive to how the paper's 15 ms broadcast time is divided. With 150-155 ms, the range is close to the time that a vote request
takes to arrive. That time decides whether the median election needs one round (150 ms) or two (290 ms). With 12-24 ms, the timeouts are close to
the broadcast time, so the result depends mostly on when the second response arrives. If every response were as slow as the last, the mean would
be 42 ms.`,
  ].join('\n\n');
}

function swimPlot({ swim: { detection } }: PapersDocument): string {
  const bars = detection.tail.flatMap(({ periods, share, paper }) => [
    {
      name: `after ${periods}`,
      cssClass: 'gossip',
      value: share.mean,
      label: `${(100 * share.mean).toFixed(1)} % measured`,
    },
    { name: '', cssClass: 'raft', value: paper, label: `${(100 * paper).toFixed(1)} % = e^-${periods}` },
  ]);
  return barPlot('SWIM: fraction of crashed members not yet probed, by protocol period', bars);
}

function lifeguardPlot(measured: PapersDocument): string {
  const bars = totalsOf(measured).map(([name, found]) => {
    const value = sum(found, 'anywhere');
    return { name, cssClass: name.startsWith('Lifeguard') ? 'gossip' : 'lease', value, label: `${value}` };
  });
  return barPlot('Lifeguard: healthy members declared dead, over all stress levels', bars);
}

function raftPlot({ raft }: PapersDocument): string {
  const bars = raft
    .filter(({ medianMs }) => medianMs < 5000)
    .map((line) => ({
      name: `${nameOfRange(line)} ms`,
      cssClass: 'raft',
      value: line.medianMs,
      label: `${line.medianMs.toFixed(0)} ms median, ${line.worstMs.toFixed(0)} ms worst`,
    }));
  return barPlot('Raft: time without a leader after a crash, by election timeout', bars);
}

const STYLE =
  'svg{font:11.5px system-ui,sans-serif;fill:#444}.bar.raft{fill:#0072b2}.bar.lease{fill:#d55e00}.bar.gossip{fill:#009e73}';

/** Adds the namespace and styles that an SVG needs as a standalone file. */
function standalone(svg: string): string {
  return `${svg.replace('<svg ', '<svg xmlns="http://www.w3.org/2000/svg" ').replace('>', `><style>${STYLE}</style>`)}\n`;
}
