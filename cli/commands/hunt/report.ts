import type { Confidence } from '../../../sim/exploration/confidence.js';
import type { StrategySummary } from '../../../sim/exploration/strategy.js';
import type { ScenarioReport } from '../../../sim/hunt/hunt.js';
import type { FailureGroup } from '../../../sim/hunt/outcomes/reduction.js';
import type { RunSummary } from '../../../sim/hunt/outcomes/seed-outcome.js';
import { describePlace } from '../../../sim/properties/violation-place.js';
import { describeCoverage } from '../../../sim/usage/coverage.js';
import { addOption, describeFailures, describeWarnings, isVacuous } from '../../../sim/usage/findings.js';
import { reportDeadLetters } from '../../runs/dead-letter-report.js';
import type { OpenedScenario } from '../../../sim/loading/opened-scenario.js';
import { formatCount, formatDuration, formatNumber, renderTable, type Output } from '../../../terminal/output.js';
import { acceptFlags } from '../../runs/accept-flag.js';

const VIOLATIONS_SHOWN = 5;
const GROUPS_SHOWN = 30;
const LINE_LENGTH = 120;

/** Prints a seed that did not pass. */
export function reportFailure(output: Output, scenario: Pick<OpenedScenario, 'name'>, run: RunSummary): void {
  const { colours } = output;
  output.print(colours.red(`${scenario.name}: seed ${run.seed} ${WHAT[run.verdict]}`));
  if (run.nondeterminism !== undefined) output.print(`  ${run.nondeterminism}`);
  for (const violation of run.violations.slice(0, VIOLATIONS_SHOWN)) {
    const { property, step, atMs, message } = violation;
    const place = step === '' ? '' : ` ${describePlace(violation)}, ${formatNumber(atMs)} ms`;
    output.print(`  ${colours.bold(property)}${place}: ${message}`);
  }
  const more = run.violations.length - VIOLATIONS_SHOWN;
  if (more > 0) output.print(`  and ${formatCount(more, 'more violation')}`);
}

/** Prints the path of the artifact, if one was written, and the command that replays the seed. */
export function reportArtifact(output: Output, artifact: string | undefined, replayCommand: string): void {
  if (artifact !== undefined) output.print(`  artifact  ${artifact}`);
  output.print(`  replay    ${output.colours.cyan(replayCommand)}`);
}

const WHAT = {
  passed: 'passed',
  failed: 'failed',
  nondeterministic: 'is not deterministic',
  died: 'did not finish',
} as const;

/** The results of a hunt, for printing. `wallMs` is absent if the results were combined with `--merge`. */
export interface HuntSummary extends Omit<
  ScenarioReport,
  'scenario' | 'placement' | 'sometimes' | 'wallMs' | 'confidence' | 'census'
> {
  readonly name: string;
  readonly wallMs?: number;
  readonly confidence?: Confidence;
}

export function reportScenario(output: Output, report: HuntSummary, failuresWanted: number): void {
  const { colours } = output;
  const { name: scenario, totals, groups, ending, reached, findings } = report;
  const isBad = totals.failed + totals.nondeterministic > 0;
  const provesNothing = isVacuous(findings) || (totals.seeds === 0 && ending === 'interrupted');
  const mark = isBad ? colours.red('FAILED') : provesNothing ? colours.yellow('VACUOUS') : colours.green('ok');
  output.print(`${mark} ${colours.bold(scenario)}: ${describeTotals(report)}`);
  if (totals.seeds === 0) {
    output.print(`  no seeds were run${ending === 'finished' ? ': this shard is empty' : ', so nothing was tested'}`);
  }
  if (ending === 'interrupted') output.print('  interrupted: these results are partial');
  if (ending === 'time-budget') output.print('  the time budget ran out before all seeds were run');
  if (ending === 'stopped-at-failure') {
    const where = failuresWanted === 1 ? 'the first failure' : `${failuresWanted} distinct failures`;
    output.print(`  stopped after ${where}; use --keep-going to run all seeds`);
  }
  if (totals.failed + totals.nondeterministic > 1) output.print(renderGroups(output, groups));
  const names = Object.keys(reached);
  if (names.length > 0 && !isBad) {
    const rows = names.map((name) => [name, formatNumber(reached[name] ?? 0), share(reached[name] ?? 0, totals.seeds)]);
    output.print(renderTable(output, ['sometimes property', 'seeds that reached it', 'share'], rows, [1, 2]));
  }
  if (!isBad) reportExemptions(output, report);
  if (report.races) for (const line of describeCoverage(report.races)) output.print(`  ${line}`);
  reportFaults(output, report);
  if (totals.notOwed > 0) {
    output.print(
      `  liveness was not checked in ${formatCount(totals.notOwed, 'seed')} (${share(totals.notOwed, totals.seeds)}) because too little of the cluster recovered; \`replay\` shows why`,
    );
  }
  reportDeadLetters(output, totals.deadLetters ?? [], ({ firstSeed }) => ` of seed ${firstSeed}`);
  reportConfidence(output, report, isBad);
  for (const warning of describeWarnings(findings)) output.print(colours.yellow(`  warning: ${warning}`));
  const howToAccept = (names: readonly string[]): string =>
    `pass ${acceptFlags(names)}, or in the scenario ${addOption(names)}`;
  for (const line of describeFailures(findings, howToAccept)) output.print(colours.red(`  ${line}`));
}

function reportExemptions(output: Output, { totals }: HuntSummary): void {
  const rows = Object.entries(totals.exemptions ?? {})
    .filter(([, { excused }]) => excused > 0)
    .map(([name, { checked, excused }]) => [
      name,
      formatNumber(checked),
      formatNumber(excused),
      share(excused, checked + excused),
    ]);
  if (rows.length > 0) output.print(renderTable(output, ['exemption', 'checked', 'excused', 'share'], rows, [1, 2, 3]));
}

/**
 * Prints the injected faults as a wrapped list, because a table of about 35 rows would push a failure off the screen.
 */
function reportFaults(output: Output, { faults = {}, totals }: HuntSummary): void {
  if (totals.seeds === 0) return;
  const kinds = Object.entries(faults);
  const counts = kinds.map(([kind, { count }]): Count => [kind, count]);
  printCounts(output, kinds.length === 0 ? '  no faults were injected' : '  faults injected:', counts);
  const patterns = Object.entries(totals.patterns ?? {}).toSorted(([a], [b]) => (a < b ? -1 : 1));
  if (patterns.length > 0) printCounts(output, '  patterns:', patterns);
  const injected = kinds.reduce((sum, [, { count }]) => sum + count, 0);
  if (totals.faultHits !== undefined && injected > 0)
    output.print(`  ${formatNumber(totals.faultHits)} of ${formatCount(injected, 'fault')} hit work in progress`);
}

type Count = readonly [name: string, count: number];

function printCounts(output: Output, head: string, counts: readonly Count[]): void {
  let line = head;
  counts.forEach(([name, count], index) => {
    const item = ` ${name} ${formatNumber(count)}${index < counts.length - 1 ? ',' : ''}`;
    if (line.length + item.length > LINE_LENGTH) {
      output.print(line);
      line = '   ';
    }
    line += item;
  });
  output.print(line);
}

/** Estimates how much of the system's behaviour is still unexplored, and prints the estimate. */
function reportConfidence(output: Output, { confidence, search, totals }: HuntSummary, isBad: boolean): void {
  if (search !== undefined) output.print(`  ${describeSearch(search)}`);
  if (confidence === undefined || confidence.unseenPpm === undefined || search?.kind === 'exhaustive') return;
  const { runs, statesSeen, statesSeenOnce, unseenPpm, newStatesPerHundredRuns, rare } = confidence;
  // The states are derived from observations, and processes emit few.
  if (totals.faultHits === undefined || search !== undefined)
    output.print(
      `  ${formatCount(statesSeen, 'abstract state')} seen (${formatNumber(statesSeenOnce)} in only one run); ` +
        `the chance that the next state is new is about ${formatNumber(unseenPpm / 10_000)} % (Good–Turing)` +
        // The Good–Turing estimate cannot extrapolate beyond its sample size, so a prediction for the next 100 runs needs
        // at least 100 finished runs.
        (runs < 100 ? '' : `; expect ${formatCount(newStatesPerHundredRuns, 'new state')} in the next 100 runs`),
    );
  const rarest = Object.entries(rare).sort(([, a], [, b]) => a - b);
  if (rarest.length === 0 || isBad) return;
  const labels = rarest.map(([name, count]) => `${name} (${share(count, totals.seeds)})`);
  output.print(`  rarely reached: ${labels.join(', ')}`);
}

function describeSearch(search: StrategySummary): string {
  switch (search.kind) {
    case 'exhaustive': {
      const { executions, pruned, isComplete, bounds } = search;
      const what = `${formatCount(executions, 'execution')}, ${formatNumber(pruned)} pruned as equivalent`;
      const model = `every message order and loss${bounds.crashes === 0 ? '' : `, up to ${formatNumber(bounds.crashes)} crash${bounds.crashes === 1 ? '' : 'es'}`}`;
      return isComplete
        ? `complete: ${model}; ${what}`
        : `bounded: at most ${formatCount(bounds.events, 'event')} per run and ${formatCount(bounds.executions, 'run')}; ${what}`;
    }
    case 'coverage':
      return `coverage: ${formatNumber(search.fresh)} fresh runs, and ${formatNumber(search.mutants)} mutations of a corpus of ${formatNumber(search.corpus)} runs`;
    case 'portfolio': {
      const dealt = Object.entries(search.runs).map(([name, runs]) => `${formatNumber(runs)} ${name}`);
      return `portfolio: ${dealt.join(', ')}; the corpus has ${formatNumber(search.corpus)} runs`;
    }
  }
}

function renderGroups(output: Output, groups: readonly FailureGroup[]): string {
  const shown = groups.slice(0, GROUPS_SHOWN);
  const rows = shown.map(({ name, seeds, firstSeed }) => [name, formatNumber(seeds), String(firstSeed)]);
  if (groups.length > shown.length) rows.push([`and ${groups.length - shown.length} more`, '', '']);
  return renderTable(output, ['failure group', 'seeds', 'first seed'], rows, [1, 2]);
}

function describeTotals({ totals, wallMs, workers }: HuntSummary): string {
  const { seeds, steps, simulatedMs, failed, nondeterministic } = totals;
  return [
    formatCount(seeds, 'seed'),
    ...(failed > 0 ? [`${failed} failed`] : []),
    ...(nondeterministic > 0 ? [`${nondeterministic} nondeterministic`] : []),
    formatCount(steps, 'step'),
    ...(wallMs === undefined
      ? [`${formatDuration(simulatedMs)} simulated on ${formatCount(workers, 'worker')}`]
      : describeSpeed(seeds, simulatedMs, wallMs, workers)),
  ].join(', ');
}

function describeSpeed(seeds: number, simulatedMs: number, wallMs: number, workers: number): readonly string[] {
  const seconds = Math.max(0.001, wallMs / 1000);
  return [
    `${formatDuration(simulatedMs)} simulated in ${formatDuration(wallMs)} on ${formatCount(workers, 'worker')}`,
    `${formatNumber(seeds / seconds)} seeds/s`,
    `${formatNumber(simulatedMs / 1000 / seconds)} simulated s/s`,
  ];
}

function share(part: number, whole: number): string {
  return whole === 0 ? '-' : `${formatNumber((100 * part) / whole)} %`;
}
