import { scaleLinear, scaleLog } from 'd3-scale';
import { curveStepAfter, line } from 'd3-shape';
import { barPlot } from '../../../web/report/bar-plot.js';
import { htmlPage } from '../../../web/report/html-page.js';
import { element, escapeText, textElement } from '../../../web/report/markup.js';
import { formatCount, formatDuration, formatNumber } from '../../../terminal/output.js';
import type { LoadFigures } from '../../../props/trials/load/figures.js';
import { summaryRows } from './summary.js';

const STYLE = `
.bar.http { fill: var(--raft); } .series.http { stroke: var(--raft); }
.bar.inside { fill: var(--gossip); } .series.inside { stroke: var(--gossip); }
.death { stroke: var(--bad); stroke-dasharray: 3 3; }
.plots { grid-template-columns: repeat(auto-fill, minmax(min(440px, 100%), 1fr)); }`;
const PLOT = Object.freeze({ width: 520, height: 240, left: 52, right: 504, top: 14, bottom: 214 });

/** Renders the self-contained HTML report of `orrery load`. */
export function loadPage(all: readonly LoadFigures[], memberCount: number): string {
  const rows = [['', ...all.map(({ mode }) => mode)], ...summaryRows(all)].map((cells, row) =>
    element(
      'tr',
      {},
      ...cells.map((cell, column) => element(row === 0 || column === 0 ? 'th' : 'td', {}, escapeText(cell))),
    ),
  );
  const section = (title: string, plot: (title: string, figures: LoadFigures) => string): string => {
    const plots = all.map((one) => element('figure', {}, element('figcaption', {}, one.mode), plot(title, one)));
    return element('h2', {}, title) + element('div', { class: 'plots' }, plots.join(''));
  };
  const body = [
    element('h1', {}, 'Orrery under load'),
    element(
      'p',
      {},
      `${formatCount(memberCount, 'member')} and the client ran on one machine. Latency is measured from when a task was due to be sent.`,
    ),
    element('div', { class: 'wide' }, element('table', {}, ...rows)),
    section('Latency until accepted', (title, one) => histogramPlot(title, one, 'accepted')),
    section('Latency until completed', (title, one) => histogramPlot(title, one, 'done')),
    section('Highest latency in each second', timelinePlot),
    element('p', { class: 'quiet' }, 'Each dashed line marks a moment when the leader was killed.'),
  ];
  return htmlPage('Orrery under load', STYLE, body.join(''));
}

function histogramPlot(title: string, figures: LoadFigures, until: 'accepted' | 'done'): string {
  const bars = figures[until].histogram.map(({ upToMs, count }) => ({
    name: `≤ ${formatDuration(upToMs)}`,
    cssClass: figures.mode,
    value: count,
    label: formatNumber(count),
  }));
  return barPlot(title, bars);
}

function timelinePlot(title: string, { mode, slowestMsBySecond, leaderChanges }: LoadFigures): string {
  const { width, height, left, right, top, bottom } = PLOT;
  const decades = Math.ceil(Math.log10(slowestMsBySecond.reduce((a, b) => Math.max(a, b), 10)));
  const x = scaleLinear([0, slowestMsBySecond.length], [left, right]);
  const y = scaleLog([1, 10 ** decades], [bottom, top]).clamp(true);
  const rules = Array.from({ length: decades + 1 }, (_, decade) => 10 ** decade).flatMap((valueMs) => [
    element('line', { x1: left, x2: right, y1: y(valueMs), y2: y(valueMs), class: 'rule' }),
    textElement(left - 6, y(valueMs) + 4, formatDuration(valueMs), { 'text-anchor': 'end' }),
  ]);
  const axis = x
    .ticks(6)
    .map((second) => textElement(x(second), bottom + 16, `${second} s`, { 'text-anchor': 'middle' }));
  const deaths = leaderChanges.map(({ atMs }) =>
    element('line', { x1: x(atMs / 1000), x2: x(atMs / 1000), y1: top, y2: bottom, class: 'death' }),
  );
  const steps = line<number>((_, second) => x(second), y).curve(curveStepAfter);
  const path = steps([...slowestMsBySecond, ...slowestMsBySecond.slice(-1)]) ?? '';
  const svg = { viewBox: `0 0 ${width} ${height}`, role: 'img', 'aria-label': title, class: 'plot' };
  return element('svg', svg, ...rules, ...axis, ...deaths, element('path', { d: path, class: `series ${mode}` }));
}
