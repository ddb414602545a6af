import { element, textElement } from '../../web/report/markup.js';
import { FIGURES, type Figure } from './measure.js';
import { formatValue, medianOf, type Result } from './results.js';

/** The panels, in rows of two. */
const PANELS: readonly (readonly [Figure, Figure])[] = [
  ['small', 'large'],
  ['keyed', 'awaited'],
  ['single', 'bulk'],
  ['medianMs', 'p99AfterLoadMs'],
  ['importMs', 'firstTaskMs'],
  ['steps', 'stepMedianMs'],
];
const [PANEL_WIDTH, NAME_WIDTH, BAR_WIDTH, ROW, MARGIN] = [440, 165, 210, 22, 14];
const [OWN_COLOUR, PEER_COLOUR] = ['#2563eb', '#9ca3af'];

/** Draws the medians as a standalone SVG document. Every panel has its own linear scale from zero. */
export function plotResults(results: readonly Result[]): string {
  let y = MARGIN;
  const panels = PANELS.flatMap((figures) => {
    const row = figures.map((figure) => panel(results, figure));
    const placed = row.map((lines, column) =>
      element('g', { transform: `translate(${MARGIN + column * PANEL_WIDTH} ${y})` }, ...lines),
    );
    y += ROW * Math.max(...row.map((lines) => lines.length)) + MARGIN;
    return placed;
  });
  const size = { width: 2 * PANEL_WIDTH + MARGIN, height: y };
  const attributes = { xmlns: 'http://www.w3.org/2000/svg', ...size, 'font-family': 'sans-serif', 'font-size': 12 };
  return `${element('svg', attributes, element('rect', { ...size, fill: 'white' }), ...panels)}\n`;
}

/** A title and one bar per system, or nothing if the figure was not measured. */
function panel(results: readonly Result[], figure: Figure): readonly string[] {
  const bars = results.flatMap((result) => {
    const value = medianOf(result, figure);
    return value === undefined ? [] : [{ ...result, value }];
  });
  if (bars.length === 0) return [];
  const most = Math.max(...bars.map(({ value }) => value));
  const lines = bars.map(({ title, peers, value }, index) => {
    const [y, width] = [ROW * (index + 1), (BAR_WIDTH * value) / most];
    const fill = peers.length > 0 ? OWN_COLOUR : PEER_COLOUR;
    return [
      textElement(NAME_WIDTH - 8, y + 12, title, { 'text-anchor': 'end' }),
      element('rect', { x: NAME_WIDTH, y, width, height: ROW - 6, fill }),
      textElement(NAME_WIDTH + width + 6, y + 12, formatValue(value)),
    ].join('');
  });
  const better = figure.endsWith('Ms') ? 'lower' : 'higher';
  return [textElement(0, 12, `${FIGURES[figure]} (${better} is better)`, { 'font-weight': 'bold' }), ...lines];
}
