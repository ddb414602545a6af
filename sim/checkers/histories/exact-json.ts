import type { DistinctStrings } from './distinct-strings.js';
import { exactNumber } from './exact-number.js';

/** Matches numbers that a double might not represent exactly. It can also match inside strings, which is harmless. */
const MAY_BE_INEXACT = /\d[\d.]{15}|\d[eE][-+]?\d|-0/;
const TOKEN = /"[^"\\]*(?:\\.[^"\\]*)*"|-?\d[\d.eE+-]*/g;
const LOOKS_LIKE_NUMBER = /^-?\d[\d.]{14,}(?:e-?\d+)?$/;

/**
 * Like `JSON.parse`, but without rounding. A number that does not fit in a double, such as 9007199254740993, is
 * returned as a string of digits. `texts` keeps that string distinct from a JSON string with the same digits.
 * @throws SyntaxError
 */
export function parseExactJson(text: string, texts: DistinctStrings): unknown {
  const rounded: unknown = JSON.parse(text);
  if (!MAY_BE_INEXACT.test(text)) return rounded;
  const mark = markOutside(JSON.stringify(rounded));
  const marked = text.replace(TOKEN, (token) => (token.startsWith('"') ? token : `"${mark}${token}"`));
  return JSON.parse(marked, (_, field: unknown) => {
    if (typeof field !== 'string') return field;
    if (!field.startsWith(mark)) return LOOKS_LIKE_NUMBER.test(field) ? texts.stringFor(field, `"${field}"`) : field;
    const value = exactNumber(field.slice(mark.length));
    return typeof value === 'number' ? value : texts.stringFor(value, value);
  });
}

/** Returns a marker string that does not occur in the document. */
function markOutside(document: string): string {
  let mark = 'number:';
  while (document.includes(mark)) mark = `${mark.length}${mark}`;
  return mark;
}

/** The source text of one value in a document with several values. */
export interface JsonPart {
  readonly text: string;
  readonly line: number;
}

/**
 * Splits a JSON array or a sequence of JSON objects into the source text of each object. Invalid input is yielded as a
 * part too, so that parsing it reports the error.
 */
export function* jsonParts(text: string): Generator<JsonPart> {
  let line = 1;
  let at = 0;
  const skipTo = (end: number): void => {
    for (; at < end; at++) if (text.charCodeAt(at) === 10) line++;
  };
  const skipSpace = (): void => {
    while (' \t\r\n'.includes(text[at] ?? '!')) skipTo(at + 1);
  };
  skipSpace();
  const isList = text[at] === '[';
  if (isList) at++;
  for (let isFirst = true; ; isFirst = false) {
    skipSpace();
    const isEnd = isList ? text[at] === ']' : at >= text.length;
    if (isEnd) break;
    if (isList && !isFirst) {
      if (text[at] !== ',') return yield { line, text: text.slice(at, at + 1) };
      at++;
      skipSpace();
    }
    const end = endOfValue(text, at);
    yield { line, text: text.slice(at, end) };
    skipTo(end);
  }
  at++;
  skipSpace();
  if (at < text.length) yield { line, text: text.slice(at) };
}

/** Returns the position after the value's closing bracket, or the end of the input if there is none. */
function endOfValue(text: string, from: number): number {
  const bracketOrText = /"[^"\\]*(?:\\.[^"\\]*)*"|[[\]{}]/g;
  bracketOrText.lastIndex = from;
  let depth = 0;
  for (let found = bracketOrText.exec(text); found !== null; found = bracketOrText.exec(text)) {
    const [token] = found;
    if (token === '[' || token === '{') depth++;
    if ((token === ']' || token === '}') && --depth <= 0) return depth < 0 ? found.index : bracketOrText.lastIndex;
  }
  return text.length;
}
