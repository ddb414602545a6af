import type { TraceRecord } from '../../sim/run.js';
import { element, escapeText, textElement } from './markup.js';

interface FaultSpan {
  readonly name: string;
  readonly fault: string;
  readonly fromMs: number;
  readonly toMs: number;
}

export interface FaultStrip {
  readonly markup: string;
  readonly heightPx: number;
}

const ROW_PX = 13;
const LETTER_PX = 5.6;

/**
 * The maximum number of rows of fault bars. More would push the nodes' rows out of view. Further faults share rows, and
 * their names appear only in tooltips.
 */
const ROWS_MAX = 8;

/**
 * Draws a bar above the nodes' rows for each fault in a time range. A bar is labelled if the label overlaps nothing
 * else. Every bar has a tooltip with the fault's name and times.
 */
export function faultStrip(
  trace: readonly TraceRecord[],
  { fromMs, toMs }: { readonly fromMs: number; readonly toMs: number },
  x: (ms: number) => number,
): FaultStrip {
  const rowEnds: number[] = [];
  const bars = faultSpans(trace, toMs)
    .filter((span) => span.toMs >= fromMs && span.fromMs <= toMs)
    .map((span) => {
      const left = x(Math.max(span.fromMs, fromMs));
      const right = Math.max(x(Math.min(span.toMs, toMs)), left + 2);
      const namePx = span.fault.length * LETTER_PX;
      // Near the right edge, shift the label left so that it stays inside the picture.
      const nameLeft = Math.min(left + 3, x(toMs) - namePx);
      const { row, isNamed } = placeInRow(rowEnds, Math.min(left, nameLeft), left);
      const end = (isNamed ? Math.max(right, nameLeft + namePx) : right) + 8;
      rowEnds[row] = Math.max(rowEnds[row] ?? 0, end);
      const title = element('title', {}, escapeText(`${span.name}: ${span.fault}, ${span.fromMs} to ${span.toMs} ms`));
      const bar = { x: left, y: row * ROW_PX + 1, width: right - left, height: ROW_PX - 3, rx: 2, class: 'fault' };
      const name = isNamed ? textElement(nameLeft, row * ROW_PX + 9.5, span.fault, { class: 'fault' }) : '';
      return element('rect', bar, title) + name;
    });
  return { markup: bars.join(''), heightPx: rowEnds.length * ROW_PX + 6 };
}

/**
 * Picks a row for a fault's bar. Uses the first row that is empty to the right of `nameLeft`, or else adds a row. At
 * the row limit, picks the row whose contents end first and omits the label.
 */
function placeInRow(
  rowEnds: readonly number[],
  nameLeft: number,
  left: number,
): { readonly row: number; readonly isNamed: boolean } {
  const free = rowEnds.findIndex((taken) => taken <= nameLeft);
  if (free >= 0) return { row: free, isNamed: true };
  if (rowEnds.length < ROWS_MAX) return { row: rowEnds.length, isNamed: true };
  const forBar = rowEnds.findIndex((taken) => taken <= left);
  return { row: forBar >= 0 ? forBar : rowEnds.indexOf(Math.min(...rowEnds)), isNamed: false };
}

function faultSpans(trace: readonly TraceRecord[], endMs: number): readonly FaultSpan[] {
  const started = new Map<string, { readonly fault: string; readonly fromMs: number }>();
  const spans: FaultSpan[] = [];
  const end = (name: string, toMs: number): void => {
    const span = started.get(name);
    started.delete(name);
    if (span !== undefined) spans.push({ name, ...span, toMs });
  };
  for (const record of trace) {
    if (record.kind !== 'fault') continue;
    if (record.what === 'do') started.set(record.name, { fault: record.fault, fromMs: record.atUs / 1000 });
    else end(record.name, record.atUs / 1000);
  }
  for (const name of [...started.keys()]) end(name, endMs);
  return spans.sort((a, b) => a.fromMs - b.fromMs);
}
