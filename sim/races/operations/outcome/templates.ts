// Finds the parts of a string that differ by chance, so that the rest can be compared.
//
// If one run writes `order 17 costs 500` and the next `order 18 costs 500`, the *template* is `word hole word number`. It also
// matches `order 19 costs 700`, in which only `19` is then masked. A template is the source of a regular expression.
import { MOMENTS_AND_UUIDS } from '../../changes/change-log.js';

const WORD = String.raw`[\p{L}\p{N}]+`;
const NUMBER = String.raw`\d+(?:\.\d+)?`;
const TOKEN = new RegExp(String.raw`${MOMENTS_AND_UUIDS.source}|${NUMBER}(?![\p{L}\p{N}])|${WORD}|[^]`, 'giu');
/** Random values contain these, as in Base64. */
const WITHIN_VALUE = /^[-_+/=.]$/;
/** More holes, or a longer string, could make a failing match slow. */
const MAX = { holes: 8, tokens: 5_000 };

/** Returns undefined if the strings share no word or number, or are too long. */
export function templateOf(first: string, second: string): string | undefined {
  const a = first.match(TOKEN) ?? [];
  const b = second.match(TOKEN) ?? [];
  if (a.length > MAX.tokens) return undefined;
  const tokens = joinedHoles(commonTokens(a, b));
  if (!tokens.some((token) => isA(WORD, token) || isA(NUMBER, token))) return undefined;
  if (tokens.filter((token) => token === undefined).length > MAX.holes) return undefined;
  // A hole has no spaces if that is enough, so that it cannot take in further words.
  return [String.raw`(\S+?|${MOMENTS_AND_UUIDS.source})`, '([^]+?)']
    .map((hole) => `^${tokens.map((token) => (token === undefined ? hole : patternOf(token))).join('')}$`)
    .find((template) => [first, second].every((text) => matcher(template).test(text)));
}

/** Replaces the holes, with the matching template that has the most. Returns undefined if none matches. */
export function fillHoles(
  templates: readonly string[],
  text: string,
  fill: (hole: string, index: number) => string,
): string | undefined {
  const [holes] = templates
    .map((template) => matcher(template).exec(text)?.indices?.slice(1) as [number, number][] | undefined)
    .filter((each) => each !== undefined)
    .sort((a, b) => b.length - a.length);
  if (holes === undefined) return undefined;
  const parts = holes.map(
    ([start, end], index) => text.slice(holes[index - 1]?.[1] ?? 0, start) + fill(text.slice(start, end), index),
  );
  return parts.join('') + text.slice(holes.at(-1)?.[1]);
}

/** The tokens of `a`, with undefined for a hole. A time is always one, because two runs can share a minute. */
function commonTokens(a: readonly string[], b: readonly string[]): readonly (string | undefined)[] {
  const common = (other: (index: number) => string | undefined): (string | undefined)[] =>
    a.map((token, index) => (token === other(index) && !isA(MOMENTS_AND_UUIDS.source, token) ? token : undefined));
  const fromStart = common((index) => b[index]);
  if (a.length === b.length) return fromStart;
  // Only the start and the end can be aligned.
  const shift = b.length - a.length;
  const startLength = a.findIndex((token, index) => token !== b[index]);
  const endIndex = a.findLastIndex((token, index) => token !== b[index + shift]) + 1;
  const end = common((index) => b[index + shift]).slice(Math.max(startLength, endIndex));
  return startLength < 0 ? [] : [...fromStart.slice(0, startLength), undefined, ...end];
}

/** Makes one hole of those that only `WITHIN_VALUE` separates. */
function joinedHoles(tokens: readonly (string | undefined)[]): readonly (string | undefined)[] {
  const joined: (string | undefined)[] = [];
  for (const token of tokens) {
    const last = token === undefined ? joined.findLastIndex((each) => !WITHIN_VALUE.test(each ?? '')) : -1;
    if (last >= 0 && joined[last] === undefined) joined.length = last;
    joined.push(token);
  }
  return joined;
}

/** Any word or number may stand in the place of another, because the comparison is to see that difference. */
function patternOf(token: string): string {
  if (isA(NUMBER, token)) return NUMBER;
  return isA(WORD, token) ? WORD : RegExp.escape(token);
}

function isA(pattern: string, token: string | undefined): boolean {
  return token !== undefined && matcher(`^(?:${pattern})$`).test(token);
}

function matcher(template: string): RegExp {
  return new RegExp(template, 'diu');
}
