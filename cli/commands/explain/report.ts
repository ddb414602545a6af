import {
  pointOfNoReturn,
  storyRows,
  type OtherSeeds,
  type StoryTextOptions,
  type ExplainedRun,
  type WithoutFault,
} from '../../../sim/explanation/index.js';
import { isFinding } from '../../../sim/explanation/story/finding.js';
import { isDelay } from '../../../sim/races/cause/faults.js';
import { LEAST_SEEDS, SEEDS_MAX } from '../../../sim/explanation/what-if/no-return.js';
import { describeFaultsLeft } from '../../../sim/minimise/describe-faults.js';
import { describeSeed } from '../../../sim/minimise/describe-seed.js';
import type { RunCase } from '../../../sim/minimise/index.js';
import { describePlace } from '../../../sim/properties/violation-place.js';
import { traceLine } from '../../../sim/trace/trace-lines.js';
import { formatCount, formatNumber, type Output } from '../../../terminal/output.js';
import { reportStory } from '../../runs/story-report.js';
import type { ExplainFlags } from './flags.js';

/** Everything that `orrery explain` found out about a failure. */
export interface Explanation {
  readonly scenario: string;
  /** The seed that was first reported as failing. */
  readonly originalSeed: number;
  /** The original failing run. `isSmall` is true if it was already minimised. */
  readonly found: RunCase;
  readonly isSmall: boolean;
  /** The smallest known run that fails in the same way. */
  readonly runCase: RunCase;
  readonly traced: ExplainedRun;
  /**
   * The result of rerunning without the last injected fault. Undefined if no fault had started, and `given-up` if time
   * ran out.
   */
  readonly withoutFault: WithoutFault | 'given-up' | undefined;
  readonly otherSeeds: readonly OtherSeeds[];
  /** Set if the run could only be repeated from the recorded replies of its databases. */
  readonly whyNoServer?: string | undefined;
}

const BAR_LENGTH = 8;
/** The number of rows printed above and below the list of events. */
const ROWS_AROUND = 11;

export function reportExplanation(output: Output, explanation: Explanation, { brief, full }: ExplainFlags): void {
  const { colours } = output;
  const { scenario, runCase, traced, withoutFault, otherSeeds } = explanation;
  const { property, message, atMs } = traced.violation;
  output.print(colours.red(colours.bold(`violated: ${property}: ${message}`)));
  if (isFinding(traced.violation)) return reportFinding(output, explanation, brief === true);
  output.print(
    `${scenario}, ${describeSeed(runCase.seed, explanation.originalSeed)}, ${describePlace(traced.violation)}, ${formatNumber(atMs)} ms; ${describeSizes(explanation)}`,
  );
  output.print('');
  const byTime = new Map(otherSeeds.map((seeds) => [seeds.atUs, seeds]));
  const failRates: StoryTextOptions['sideColumn'] = {
    head: 'fail rate',
    // The fail rate is measured per timestamp. If several events have the same timestamp, only the last one shows the
    // bar.
    of: ({ atUs }, next) => (next?.atUs === atUs ? '' : barOf(byTime.get(atUs))),
  };
  const form = otherSeeds.some(({ tried }) => tried >= LEAST_SEEDS) ? { sideColumn: failRates } : {};
  const { columns: width, rows } = process.stdout;
  const overflows = output.isTerminal && storyRows(traced.story, { ...form, width }).length + ROWS_AROUND > rows;
  const isBrief = brief ?? (overflows && full !== true);
  reportStory(output, traced.story, { ...form, isBrief });
  output.print(isBrief ? colours.dim('Use --full to see what each step read, changed and sent.') : '');
  if (explanation.whyNoServer !== undefined)
    return output.print(
      `Other faults and seeds were not tried, because that needs a server. ${explanation.whyNoServer}`,
    );
  output.print(describeWithout(withoutFault, explanation));
  const { slow = [] } = runCase.plan.processes ?? {};
  if (slow.length > 0) output.print(`Some work takes longer than usual in this run: ${slow.join(', ')}.`);
  output.print(describeNoReturn(otherSeeds, explanation));
}

/** Leaves out the violation's step and the requests, which are Orrery's own, and the other seeds, which were not tried. */
function reportFinding(output: Output, explanation: Explanation, isBrief: boolean): void {
  const { traced, runCase, withoutFault, whyNoServer } = explanation;
  output.print('');
  reportStory(output, traced.story, { isBrief });
  output.print('');
  if (whyNoServer === undefined && runCase.plan.faults.length > 0)
    output.print(describeWithout(withoutFault, explanation));
}

/** Draws a bar that shows what fraction of the reruns with other seeds also failed. `####----` means half. */
function barOf(seeds: OtherSeeds | undefined): string {
  if (seeds === undefined || seeds.tried < LEAST_SEEDS) return '';
  const full = Math.round((seeds.failed / seeds.tried) * BAR_LENGTH);
  return '#'.repeat(full) + '-'.repeat(BAR_LENGTH - full);
}

function describeSizes({ found, runCase, isSmall }: Explanation): string {
  // Only a workload's requests are counted. Processes make their own.
  const hasWorkload = found.setup.workload.length > 0;
  const sizes = [
    formatCount(runCase.setup.nodes.length, 'node'),
    ...(hasWorkload ? [formatCount(runCase.setup.workload.length, 'request')] : []),
    formatCount(runCase.plan.faults.length, 'fault'),
  ].join(', ');
  if (isSmall || runCase === found) return sizes;
  const [small, whole] = [runCase.setup, found.setup];
  if (countParts(runCase) === countParts(found)) return `${sizes}; none was removed`;
  return (
    `minimised to ${small.nodes.length} of ${formatCount(whole.nodes.length, 'node')}` +
    (hasWorkload ? `, ${small.workload.length} of ${formatCount(whole.workload.length, 'request')}` : '') +
    ` and ${describeFaultsLeft(runCase.plan.faults.length, found.plan.faults.length)}`
  );
}

function countParts({ setup, plan }: RunCase): number {
  return setup.nodes.length + setup.workload.length + plan.faults.length;
}

function describeWithout(without: Explanation['withoutFault'], { runCase }: Explanation): string {
  if (runCase.plan.faults.length === 0)
    return 'No fault is needed: the requests and the message timing alone cause this failure.';
  if (without === undefined) return 'No fault had started before the violation.';
  if (without === 'given-up') return 'There was no time to rerun without the last fault. Raise --budget-s.';
  const { fault, violation, difference } = without;
  const outcome = violation === undefined ? 'the run does not fail' : 'the run still fails';
  // Between processes, the first difference is a TCP segment, which means nothing to the reader.
  if (runCase.plan.processes !== undefined) {
    const noun = runCase.plan.faults.some((one) => one.name === fault && isDelay(one)) ? 'delay' : 'fault';
    return `Without the injected ${noun} "${fault}", ${outcome}.`;
  }
  if (difference === undefined) return `Without ${fault}, ${outcome}. The traces are otherwise identical.`;
  const { step, atMs, first, second } = difference;
  const text = (record: typeof first): string => (record === undefined ? 'the run ends' : traceLine(record).text);
  const where = `Without ${fault}, ${outcome}. The runs with and without this fault first differ at ${step}, ${formatNumber(atMs)} ms.`;
  return text(first) === text(second) ? where : `${where} With the fault: ${text(first)}. Without it: ${text(second)}.`;
}

function describeNoReturn(otherSeeds: readonly OtherSeeds[], { traced }: Explanation): string {
  const tried = Math.max(0, ...otherSeeds.map((seeds) => seeds.tried));
  if (tried === 0) return 'No other seeds were tried. Raise --budget-steps or --budget-s.';
  if (tried < LEAST_SEEDS)
    return `Only ${formatCount(tried, 'other seed')} could be tried, too few to tell whether the failure depends on chance. Raise --budget-s.`;
  const from = pointOfNoReturn(otherSeeds);
  if (from === undefined)
    return `The failure depends on chance until the end: even from the last event tried, some of ${tried} other seeds pass.`;
  const event = traced.story.events.findLast(({ atUs }) => atUs === from.atUs);
  const step =
    event === undefined || event.kind === 'fault' ? 'the fault' : event.kind === 'turn' ? event.turn.step : event.step;
  const when = `${formatNumber(from.atUs / 1000)} ms`;
  return from === otherSeeds[0] && from.tried >= SEEDS_MAX
    ? `The failure does not depend on chance: ${from.failed} of ${from.tried} other seeds also fail when they continue from the first event.`
    : `The failure is ${from.tried < SEEDS_MAX ? 'likely' : 'almost certain'} after ${step} (${when}): ${from.failed} of ${from.tried} other seeds also fail when they continue from there.`;
}
