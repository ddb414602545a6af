import type { Cause, StatementRow, StatementTable } from '../../races/access/cause.js';
import { printable } from '../process/step-lines.js';
import { cut } from './short-value.js';

const STATEMENT_LENGTH_MAX = 170;
const RESULT_LENGTH_MAX = 130;
const LONG_COLUMN_LIST = /^(select) .{60,}?(?= from )/i;

export function causeLines(cause: Cause): readonly string[] {
  return [...[cause.summary, ...cause.notes].map(printable), ...tableLines(cause)];
}

/** Formats a legend, and one line for each statement. A `>` marks the key statements. */
export function tableLines({ titles, rows }: StatementTable): readonly string[] {
  if (titles.length === 0) return [];
  const placeOf = (row: StatementRow): string => textOf(row, 'origin').split(/[\\/]/).slice(-2).join('/');
  const width = Math.max(0, ...rows.map((row) => placeOf(row).length));
  const lines = rows.flatMap((row) => {
    const { column, isKey, folded } = row;
    const [statement, remarks] = [shortened(textOf(row, 'statement')), textOf(row, 'wait')];
    const result = cut(textOf(row, 'result') || textOf(row, 'error'), RESULT_LENGTH_MAX);
    return [
      ...(folded === 0 ? [] : [`     … ${foldedText(folded)}`]),
      `${isKey ? '>' : ' '} ${titles[column]?.[0]}  ${placeOf(row).padEnd(width)}  ${statement}  ${result}${remarks && `  (${remarks})`}`,
    ];
  });
  return [`  ${titles.join('   ')}`, ...lines].map(printable);
}

export function foldedText(count: number): string {
  return `${count} other ${count === 1 ? 'statement' : 'statements'}`;
}

function textOf({ lines }: StatementRow, wanted: StatementRow['lines'][number]['kind']): string {
  return lines.flatMap(({ kind, text }) => (kind === wanted ? text : [])).join('; ');
}

/** Keeps the table at the start, and the condition and parameters at the end. */
function shortened(statement: string): string {
  if (statement.length <= STATEMENT_LENGTH_MAX) return statement;
  const text = statement.replace(LONG_COLUMN_LIST, '$1 …');
  const half = STATEMENT_LENGTH_MAX / 2;
  return text.length <= STATEMENT_LENGTH_MAX ? text : `${cut(text, half)} ${text.slice(-half)}`;
}
