import { VALUES_MAX, type RedisCommand, type SqlCommand } from '../../access/wire/exchange.js';

export interface Access {
  readonly resources: readonly string[];
  readonly values: readonly string[];
  readonly isWrite: boolean;
}

const STRING_OR_SPACE = /('(?:[^']|'')*'|"[^"]*")|(?:\s|--.*|\/\*[^]*?\*\/)+/g;
const LITERAL = /'(?:[^']|'')*'|(?<![$\w])\d+\b/g;
const TABLE = /\b(?:from|join|into|update|truncate|table|schema) (?:only |table |if (?:not )?exists )*([\w.]+)/g;
const NOT_AN_UPDATE = /\b(?:for (?:no key )?|do |on )update\b/g;
const WRITE = /\b(?:insert|update|delete|merge|truncate|create|alter|drop|call)\b/;

/** The estimate only decides which statements an explanation shows first. It does not see into functions or triggers. */
export function accessOf(command: SqlCommand | RedisCommand): Access {
  if ('words' in command) {
    const [name, ...values] = command.words;
    return { resources: values.slice(0, 1), values, isWrite: !name!.includes('GET') };
  }
  const [text, parameters] = [compact(command.sql.slice(0, 20_000)), command.parameters.map(String)];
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
