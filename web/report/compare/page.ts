import type { Comparison, CoordinatorFigures, CoordinatorSamples, Sample, SituationResult } from '../comparison.js';
import { htmlPage } from '../html-page.js';
import { element, escapeText } from '../markup.js';
import { COORDINATORS, SITUATIONS } from './descriptions.js';
import { outageAt, RANKED_FROM_RUNS } from './ranking.js';
import { COMPARISON_STYLE } from './style.js';
import * as summary from './summary.js';
import { axisEndMs, percent, TIMELINE_LEGEND, timelinePicture } from './timeline.js';

const TITLE = 'Orrery: coordinators under the same faults';
/** The first situations show their pictures without a click. */
const OPEN_SITUATIONS = 2;
const RANGE_LEGEND = [
  ['median', 'median'],
  ['range', 'shortest to longest outage'],
] as const;

/** Renders the coordinator comparison as a self-contained HTML page. */
export function comparisonPage(comparison: Comparison): string {
  const { firstSeed, lastSeed, tasksFile, figures } = comparison;
  const intro =
    'A coordinator decides which member of a cluster leads, and where tasks are stored. ' +
    `A simulated cluster of three members ran <code>${escapeText(tasksFile)}</code> on each coordinator, with the same workload and the same faults. ` +
    `Each situation was simulated once for each of the seeds ${firstSeed}..${lastSeed}. The leader is the member that fires the schedules.`;
  const body = [
    `<header><h1>${TITLE}</h1><p>${intro}</p></header>`,
    `<div class="cards">${summary.answersOf(comparison).map(answerCard).join('')}</div>`,
    section('Time without service', outageTables(comparison)),
    section('Tasks lost / run twice / applied twice', harmTable(comparison)),
    section('What each coordinator gives up', tradeOffs(figures)),
    section('The longest outage of each situation', timelines(comparison)),
    section('Repeat a simulation', repeats(comparison)),
    `<footer>All times are simulated. Node ${escapeText(comparison.nodeVersion)}, zone data ${escapeText(comparison.zoneDataVersion)}.</footer>`,
  ];
  return htmlPage(TITLE, COMPARISON_STYLE, body.join('\n'));
}

function answerCard({ question, answer, evidence, reasons }: summary.Answer): string {
  const why = reasons.map((reason) => `<li>${escapeText(reason)}.</li>`).join('');
  return `<div class="answer"><h2>${question}: ${answer}</h2><p><b>Measured:</b> ${escapeText(evidence)}.</p><b>Why:</b><ul>${why}</ul></div>`;
}

function section(heading: string, content: string): string {
  return `<section><h2>${heading}</h2>${content}</section>`;
}

function text(content: string | undefined, cssClass?: string): string {
  return content === undefined ? '' : element('p', { class: cssClass }, escapeText(content));
}

function row(label: string, cells: readonly string[]): string {
  return `<tr><th>${escapeText(label)}</th>${cells.join('')}</tr>`;
}

function cell(content: string, cssClass?: string): string {
  return element('td', { class: cssClass }, escapeText(content));
}

function table(figures: readonly CoordinatorFigures[], rows: readonly string[], lastHead = ''): string {
  const heads = figures.map(({ coordinator }) => element('th', { class: coordinator }, coordinator));
  return `<table>${row('', [...heads, lastHead])}${rows.join('')}</table>`;
}

function legend(items: readonly (readonly [string, string])[]): string {
  const entries = items.map(([cssClass, meaning]) => {
    const [width, height] = cssClass === 'start' ? [2, 10] : [20, { term: 5, range: 2 }[cssClass] ?? 12];
    const sign = element('rect', { x: (20 - width) / 2, y: (14 - height) / 2, width, height, class: cssClass });
    return `<li>${element('svg', { 'aria-hidden': 'true' }, sign)} ${meaning}</li>`;
  });
  return `<ul class="legend" style="--own: var(--quiet)">${entries.join('')}</ul>`;
}

function outageTables(comparison: Comparison): string {
  const { situations, figures } = comparison;
  const isRanked = summary.isRanked(comparison);
  const hasRanges = situations.some(({ coordinators }) => coordinators.some(({ samples }) => samples.length > 1));
  const longestMs = Math.max(1, ...situations.flatMap((one) => one.coordinators.map((each) => outageAt(each, 100))));
  const rows = situations.map((result) =>
    row(SITUATIONS[result.situation].label, [
      ...result.coordinators.map((one) =>
        element('td', { class: one.coordinator }, escapeText(summary.outageCell(one)), outageBar(one, longestMs)),
      ),
      isRanked ? cell(summary.rankingCell(result), 'order') : '',
    ]),
  );
  const standstills = situations.map(({ situation, coordinators }) =>
    row(
      SITUATIONS[situation].label,
      coordinators.map(({ samples }) => cell(summary.durationCell(samples.map(({ standstillMs }) => standstillMs)))),
    ),
  );
  const method =
    'Two probes measure the service: a task that a client submits three times a second, and a schedule that fires every second. ' +
    'An outage is a time in which one of them is more than 0.7 s late. Each simulation counts with its longest outage. ' +
    `Each cell has ${summary.simulationsPerCell(comparison)}. "none" means that no simulation had an outage, and "-" that the situation does not apply.`;
  const ranking =
    '"<" means that the medians differ by 0.5 s or more, and that the ranges from the 25th to the 75th percentile do not overlap. ' +
    '"=" means no clear difference. Random faults differ from seed to seed, so they are not ranked.';
  return [
    text(method),
    hasRanges ? legend(RANGE_LEGEND) : '',
    table(figures, rows, isRanked ? '<th class="order">shortest first</th>' : ''),
    text(summary.starNote(comparison), 'quiet'),
    text(isRanked ? ranking : `A ranking needs two coordinators and ${RANKED_FROM_RUNS} seeds.`, 'quiet'),
    `<details open><summary>The same for submitted tasks only, if you use no schedules</summary>${table(figures, standstills)}</details>`,
  ].join('');
}

function outageBar(one: CoordinatorSamples, longestMs: number): string {
  if (outageAt(one, 100) === 0) return '';
  const at = (percentile: number): number => (100 * outageAt(one, percentile)) / longestMs;
  return element(
    'svg',
    { 'aria-hidden': 'true' },
    element('rect', { width: percent(at(50)), height: 10, class: 'median' }),
    element('rect', { x: percent(at(0)), width: percent(at(100) - at(0)), y: 4, height: 2, class: 'range' }),
  );
}

function harmTable(comparison: Comparison): string {
  const { situations, figures } = comparison;
  const rows = situations.map(({ situation, coordinators }) =>
    row(
      SITUATIONS[situation].label,
      coordinators.map(({ samples }) => cell(summary.harmCell(samples), summary.hasHarm(samples) ? 'harm' : undefined)),
    ),
  );
  const totals = summary.totalRows(comparison).map(([label = '', ...values]) =>
    row(
      label,
      values.map((value) => cell(value)),
    ),
  );
  const meaning =
    `Totals of ${summary.simulationsPerCell(comparison)}. Lost: the task was accepted and never ended. ` +
    'Run twice: the cluster recorded two successful attempts. Applied twice: the target of the task accepted its effect twice.';
  const failures =
    'A seed fails if one of its simulations breaks a guarantee that the coordinator gives. Gossip does not promise to keep every task, or to run it once.';
  const overall = text('Over all situations:') + table(figures, totals);
  return text(meaning) + table(figures, rows) + overall + text(`${summary.FENCING_NOTE} ${failures}`, 'quiet');
}

function tradeOffs(figures: readonly CoordinatorFigures[]): string {
  const paragraphs = figures.map(({ coordinator }) => {
    const { storage, cost } = COORDINATORS[coordinator];
    return `<p class="${coordinator}"><b>${coordinator}</b> ${escapeText(`${storage}. It ${cost}.`)}</p>`;
  });
  return `<div class="cards">${paragraphs.join('')}</div>${text(summary.storeNote(figures), 'quiet')}`;
}

function timelines({ situations }: Comparison): string {
  const intro =
    'Time starts at the first fault. The rows n1 to n3 are the members, and the last two rows are the probes. ' +
    'A gap in a probe is shaded only if it is an outage, so a gap of about a second is not. ' +
    'Two leaders do harm only on gossip, because the other coordinators reject the writes of the old one.';
  return text(intro) + situations.map((result, index) => situationPictures(result, index < OPEN_SITUATIONS)).join('');
}

function situationPictures({ situation, coordinators }: SituationResult, isOpen: boolean): string {
  const { label, meaning } = SITUATIONS[situation];
  const slowest = coordinators.flatMap((one) => {
    const sample = summary.slowestOf(one.samples);
    return sample === undefined ? [] : [{ coordinator: one.coordinator, sample }];
  });
  const toMs = axisEndMs(slowest.map(({ sample }) => sample));
  const pictures = slowest.map(({ coordinator, sample }) => {
    const caption = `<figcaption><b>${coordinator}</b>, seed ${sample.seed}: ${captionOf(sample)}</figcaption>`;
    return `<figure class="${coordinator}">${caption}${timelinePicture(`${coordinator}: ${label}`, sample, toMs)}</figure>`;
  });
  const content = `${legend(TIMELINE_LEGEND)}<div class="cards">${pictures.join('')}</div>`;
  return `<details${isOpen ? ' open' : ''}><summary><b>${label}.</b> ${meaning}</summary>${content}</details>`;
}

function captionOf({ outageMs, splitBrainMs, tasksLost, executedTwice }: Sample): string {
  return [
    outageMs === 0 ? 'no outage' : `${summary.seconds(outageMs)} without service`,
    ...(splitBrainMs >= 50 ? [`two leaders for ${summary.seconds(splitBrainMs)}`] : []),
    ...(tasksLost > 0 ? [`${tasksLost} lost`] : []),
    ...(executedTwice > 0 ? [`${executedTwice} run twice`] : []),
  ].join(', ');
}

function repeats(comparison: Comparison): string {
  const worst = comparison.worst.map(
    ({ coordinator, why, replayCommand }) =>
      `<p><b>${coordinator}</b>: ${escapeText(why)}<br><code>${escapeText(replayCommand)}</code></p>`,
  );
  const checks = comparison.placements.map((check) => {
    const { scenario, seed, inline, threads } = check;
    const verdict =
      inline === threads
        ? `both <code>${inline}</code>`
        : `DIFFERENT: <code>${inline}</code> and <code>${threads}</code>`;
    return `<li>${escapeText(scenario)}, seed ${seed}, ${summary.checkedPart(check)}: ${verdict}</li>`;
  });
  const coverage =
    'A seed must always give the same events. To check this, Orrery repeats a simulation on several threads, and compares hashes of the events. ' +
    `Checked: ${summary.threadCoverage(comparison)}.`;
  return `${worst.join('')}${text(coverage)}<ul>${checks.join('')}</ul>`;
}
