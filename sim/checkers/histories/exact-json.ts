// Reads the JSON of history files: `jsonParts` splits a file into events, and `parseExactJson` parses one of them.
import { required } from '../../../runtime/assert.js';
import type { DistinctStrings } from './distinct-strings.js';
import { exactNumber } from './exact-number.js';

/** Matches a number of 16 or more characters, an exponent or -0. It can also match inside strings, which is harmless. */
const MAY_BE_INEXACT = /\d[\d.]{15}|\d[eE][-+]?\d|-0/;
/** Matches a JSON string that could be mistaken for the digits of a long number. To match a little more is harmless. */
const LOOKS_LIKE_NUMBER = /^-?\d[\d.]{14,}(?:e-?\d+)?$/;

/**
 * Like `JSON.parse`, but without rounding. A number that does not fit in a double, such as 9007199254740993, is
 * returned as a string of digits. `texts` keeps that string distinct from a JSON string with the same digits.
 * @throws SyntaxError
 */
export function parseExactJson(text: string, texts: DistinctStrings): unknown {
  if (!MAY_BE_INEXACT.test(text)) return JSON.parse(text);
  // A reviver gets the `source` text of each number, from before it was rounded.
  return JSON.parse(text, (_name, field: unknown, context?: { readonly source?: string }) => {
    if (typeof field === 'string' && LOOKS_LIKE_NUMBER.test(field)) return texts.stringFor(field, `"${field}"`);
    if (typeof field !== 'number') return field;
    const value = exactNumber(required(context?.source, 'the source text of a number'));
    return typeof value === 'number' ? value : texts.stringFor(value, value);
  });
}

/** The source text of one value in a document with several values. */
export interface JsonPart {
  readonly text: string;
  readonly line: number;
}

/** Splits a JSON array or sequence into the text of each object. Invalid input is a part too, which fails to parse. */
export function* jsonParts(text: string): Generator<JsonPart> {
  let line = 1;
  let at = 0;
  const skipTo = (end: number): void => {
    for (; at < end; at++) if (text[at] === '\n') line++;
  };
  const skipSpace = (): void => {
    while (at < text.length && ' \t\r\n'.includes(text.charAt(at))) skipTo(at + 1);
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
  at++; // Past the closing bracket. Any input after it is an error.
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
    if (token !== ']' && token !== '}') continue;
    depth--;
    if (depth === 0) return bracketOrText.lastIndex;
    // This bracket closes the surrounding array, so it is not part of the value.
    if (depth < 0) return found.index;
  }
  return text.length;
}
