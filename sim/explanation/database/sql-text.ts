import { displayed, TEXT_LENGTH_MAX, VALUES_MAX, type Access } from './exchange.js';

const STRING_OR_SPACE = /('(?:[^']|'')*'|"[^"]*")|(?:\s|--.*|\/\*[^]*?\*\/)+/g;
const LITERAL = /'(?:[^']|'')*'|(?<![$\w])\d+\b/g;
const TABLE = /\b(?:from|join|into|update|truncate|table|schema) (?:only |table |if (?:not )?exists )*([\w.]+)/g;
const NOT_AN_UPDATE = /\b(?:for (?:no key )?|do |on )update\b/g;
const WRITE = /\b(?:insert|update|delete|merge|truncate|create|alter|drop|call)\b/;

/** Formats a statement and its parameters as one line. A long statement loses its middle, which is usually a list of columns. */
export function statementText(sql: string, parameters: readonly string[]): string {
  const text = compact(sql);
  const half = TEXT_LENGTH_MAX / 2;
  const shown =
    text.length > TEXT_LENGTH_MAX ? `${displayed(text, half)} ${displayed(text.slice(-half))}` : displayed(text);
  const values = parameters.map((value, index) => `$${index + 1} = ${value}`).join(', ');
  return values === '' ? shown : `${shown}  [${displayed(values)}]`;
}

/** The estimate only decides which statements an explanation shows first. It does not see into functions or triggers. */
export function accessOf(sql: string, parameters: readonly string[]): Access {
  const text = compact(sql);
  const words = text.replaceAll(LITERAL, '?').replaceAll('"', '').toLowerCase().replaceAll(NOT_AN_UPDATE, '');
  return {
    resources: [...new Set(Array.from(words.matchAll(TABLE), ([, name]) => name!.replace(/^public\./, '')))],
    values: [...parameters, ...(text.match(LITERAL) ?? [])]
      .slice(0, VALUES_MAX)
      .map((value) => value.replaceAll("'", '')),
    isWrite: WRITE.test(words),
  };
}

function compact(sql: string): string {
  return sql.replaceAll(STRING_OR_SPACE, (_all, quoted: string | undefined) => quoted ?? ' ').trim();
}
