// How SQL statements and their results appear in reports.
import { displayed, TEXT_LENGTH_MAX } from './exchange.js';

/** The text and the shape of a statement come from this much of it. */
const SQL_LENGTH_MAX = 20_000;
const ROWS_SHOWN_MAX = 3;

class SqlText {
  private readonly quotedOrSpace: RegExp;
  /** Literals, parameters, and the names of savepoints, which are often generated. */
  private readonly varying: RegExp;

  /** The arguments match a string, a quoted name, and a comment that ends with its line. */
  constructor(string: RegExp, name: RegExp, comment: RegExp) {
    this.quotedOrSpace = new RegExp(
      String.raw`(${string.source}|${name.source})|(?:\s|${comment.source}|/\*[^]*?\*/)+`,
      'g',
    );
    this.varying = new RegExp(
      String.raw`${string.source}|(?:\$|-|\b)\d[\d.]*\b|\b(?:true|false)\b|(?<=\bsavepoint )\S+`,
      'gi',
    );
  }

  statement(sql: string, parameters: readonly string[]): string {
    const shown = shortened(this.compact(sql));
    const values = parameters.map((value, index) => `$${index + 1} = ${value}`).join(', ');
    return values === '' ? shown : `${shown}  [${displayed(values)}]`;
  }

  shape(sql: string): string {
    const withoutValues = this.compact(sql).replaceAll(this.varying, '?');
    // A list such as `?, ?, ?` may have any length.
    return shortened(withoutValues.replaceAll(/\?(, ?\?)+/g, '?'));
  }

  /** Removes the comments, and leaves single spaces. */
  compact(sql: string, lengthMax = SQL_LENGTH_MAX): string {
    return sql
      .slice(0, lengthMax)
      .replaceAll(this.quotedOrSpace, (_all, quoted: string | undefined) => quoted ?? ' ')
      .trim();
  }
}

export const MYSQL_STRING = /'[^'\\]*(?:(?:\\[^]|'')[^'\\]*)*'|"[^"\\]*(?:\\[^][^"\\]*)*"/;
export const MYSQL_QUOTED = new RegExp(`${MYSQL_STRING.source}|\`[^\`]*\``);
/** It does not match `/*!` or `/*M!`, whose contents the server runs. */
export const MYSQL_COMMENT = /(?:--(?!\S)|#)[^\n]*|\/\*(?!M?!)[^]*?\*\//;
export const POSTGRES_TEXT = new SqlText(/'(?:[^']|'')*'/, /"[^"]*"/, /--.*/);
export const MYSQL_TEXT = new SqlText(MYSQL_STRING, /`[^`]*`/, /--(?!\S).*|#.*/);

/** @param summary The number of rows of a query, or else a text such as `UPDATE 1`. */
export function resultText<Row>(
  summary: number | string,
  rows: readonly Row[],
  cellsOf: (row: Row) => readonly string[],
): string {
  const head = typeof summary === 'string' ? summary : `${summary} ${summary === 1 ? 'row' : 'rows'}`;
  const shown = rows.slice(0, ROWS_SHOWN_MAX).map((row) => `(${cellsOf(row).join(', ')})`);
  return shown.length === 0 ? head : `${head}: ${shown.join(', ')}${rows.length > ROWS_SHOWN_MAX ? ', …' : ''}`;
}

/** A long statement loses its middle, which is usually a list of columns. */
function shortened(text: string): string {
  const half = TEXT_LENGTH_MAX / 2;
  return text.length > TEXT_LENGTH_MAX ? `${displayed(text, half)} ${displayed(text.slice(-half))}` : displayed(text);
}
