import { table } from '../../checks/docs/generate/markdown-table.js';
import { median, medianRatio } from '../medians.js';
import { FIGURES, type Figure, type Figures } from './measure.js';
import type { System } from './systems.js';

/** One system's figures. A round that failed has no figures. */
export interface Result extends Pick<System, 'id' | 'title' | 'peers'> {
  readonly rounds: readonly Figures[];
}

export function medianOf({ rounds }: Result, figure: Figure): number | undefined {
  return median(rounds.map((round) => round[figure]));
}

export function formatValue(value: number): string {
  return value < 100 ? value.toPrecision(value < 10 ? 2 : 3) : Math.round(value).toLocaleString('en-US');
}

/** Markdown tables of the medians, and of the ratios between Orrery and its peers. */
export function formatResults(results: readonly Result[]): string {
  const medians = results.map((result): Column => {
    return { title: result.title, valueOf: (figure) => medianOf(result, figure) };
  });
  const ratios = results.flatMap((own) =>
    results.filter(({ id }) => own.peers.includes(id)).map((peer) => ratioColumn(own, peer)),
  );
  const tables = [formatColumns('median', medians, formatValue)];
  if (ratios.length > 0) tables.push(formatColumns('ratio', ratios, (ratio) => `${ratio.toFixed(2)} ×`));
  return tables.join('\n\n');
}

interface Column {
  readonly title: string;
  readonly valueOf: (figure: Figure) => number | undefined;
}

function ratioColumn(own: Result, peer: Result): Column {
  const valuesOf = ({ rounds }: Result, figure: Figure) => rounds.map((round) => round[figure]);
  return {
    title: `${own.title} / ${peer.title}`,
    valueOf: (figure) => medianRatio(valuesOf(own, figure), valuesOf(peer, figure)),
  };
}

function formatColumns(corner: string, columns: readonly Column[], format: (value: number) => string): string {
  const rows = (Object.keys(FIGURES) as Figure[]).flatMap((figure) => {
    const values = columns.map(({ valueOf }) => valueOf(figure));
    const cells = values.map((value) => (value === undefined ? '' : format(value)));
    return cells.some(Boolean) ? [[FIGURES[figure], ...cells]] : [];
  });
  return table([corner, ...columns.map(({ title }) => title)], rows);
}
