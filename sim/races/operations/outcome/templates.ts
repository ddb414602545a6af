// Finds the parts of a string that differ by chance, so that the rest can be compared.
//
// A *template* has one character for each token of a string. If one run writes `order 17 costs 500` and the next
// `order 18 costs 500`, the template is `w x w w`, where `x` is a *hole* for the id. It also matches `order 19 costs 700`, in which only
// `19` is then masked. Any word or number may replace another, because the comparison must see that difference.
import { itemAt, lastOf } from '../../../../runtime/collections/lists.js';
import { MOMENTS_AND_UUIDS } from '../../changes/change-log.js';

/** A time, a UUID, a number or a word. */
const VALUE = String.raw`${MOMENTS_AND_UUIDS.source}|\d+(?:\.\d+)?(?![\p{L}\p{N}])|[\p{L}\p{N}]+`;
const TOKEN = new RegExp(`${VALUE}|[^]`, 'giu');
/** Also splits a word such as `order17x500` into its letters and numbers. */
const FINE_TOKEN = new RegExp(String.raw`${MOMENTS_AND_UUIDS.source}|\p{N}+|\p{L}+|[^]`, 'giu');
/** A template that starts with this letter is for fine tokens. */
const FINE = 'f';
/** The end of a word that may hold an amount after an id: a letter, a number and perhaps a unit. */
const AMOUNT_AT_END = /\p{L}\d{2,}\p{L}*$/u;
const SEQUENCE_ID = /^\d{5,}$/;
const STARTS_VALUE = /^[\p{L}\p{N}]/u;
const TIME_OR_UUID = new RegExp(`^(?:${MOMENTS_AND_UUIDS.source})$`, 'i');
/** Random values contain these characters, as in Base64. */
const WITHIN_VALUE = /^[-_+/=.]$/;
/** The letters of a template. Any other character stands for itself. A `hole` has no spaces, and a `wideHole` may. */
const SYMBOL = Object.freeze({ value: 'w', hole: 'x', wideHole: 'X' });
/**
 * The tokens that cannot be part of a random value. The first pattern is right for ids and Base64URL, and the second for Base64
 * and signed tokens.
 */
const SEPARATORS = [/^[^\p{L}\p{N}_+-]$/u, /^[^\p{L}\p{N}_+/=.-]$/u];
/** If even their separators differ, strings with more holes are random bytes. Their common tokens are then a coincidence. */
const HOLES_MAX = 8;

/** The tokens that two strings share, with undefined for a hole. */
type Common = readonly (string | undefined)[];
/** The indexes of a hole's first token, and of the token after its last. */
type Hole = readonly [start: number, end: number];

/**
 * The template that fits two strings, with a hole wherever they differ. Returns undefined if the strings share no word or
 * number, or are random throughout.
 */
export function templateOf(first: string, second: string): string | undefined {
  const [a, b] = [tokensOf(first), tokensOf(second)];
  const fine = commonFineTokens(a, b);
  const fineTemplate = fine && fittingTemplate(fine, tokensOf(first, FINE_TOKEN), tokensOf(second, FINE_TOKEN));
  if (fineTemplate !== undefined) return FINE + fineTemplate;
  for (const separator of SEPARATORS) {
    const common = commonTokensByPart(a, b, separator);
    const template = common && fittingTemplate(common, a, b);
    if (template !== undefined) return template;
  }
  const common = commonTokens(a, b);
  const holeCount = joinedHoles(common).filter((token) => token === undefined).length;
  return holeCount > HOLES_MAX ? undefined : fittingTemplate(common, a, b);
}

function fittingTemplate(common: Common, a: readonly string[], b: readonly string[]): string | undefined {
  const template = joinedHoles(common)
    .map((token) => (token === undefined ? SYMBOL.hole : symbolOf(token)))
    .join('');
  if (!template.includes(SYMBOL.value)) return undefined;
  // Prefer holes without spaces, because they cannot hide further words.
  return [template, template.replaceAll(SYMBOL.hole, SYMBOL.wideHole)].find((each) =>
    [a, b].every((tokens) => holesIn(tokens, each) !== undefined),
  );
}

/** Replaces each hole of `text`, using the matching template with the most holes. Returns undefined if none matches. */
export function fillHoles(
  templates: readonly string[],
  text: string,
  fill: (hole: string, index: number) => string,
): string | undefined {
  if (templates.length === 0) return undefined;
  const coarse = tokensOf(text);
  const [match] = templates
    .flatMap((template) => {
      const isFine = template.startsWith(FINE);
      const tokens = isFine ? tokensOf(text, FINE_TOKEN) : coarse;
      const holes = holesIn(tokens, isFine ? template.slice(FINE.length) : template);
      return holes === undefined ? [] : { tokens, holes };
    })
    .sort((a, b) => b.holes.length - a.holes.length);
  if (match === undefined) return undefined;
  const { tokens, holes } = match;
  const between = (start = 0, end?: number): string => tokens.slice(start, end).join('');
  const parts = holes.map(
    ([start, end], index) => between(holes[index - 1]?.[1], start) + fill(between(start, end), index),
  );
  return parts.join('') + between(holes.at(-1)?.[1]);
}

/**
 * Finds a template's holes in the tokens, and makes each as short as possible. Returns undefined if the template does not match.
 * It does not use a regular expression, which would backtrack over all holes.
 */
function holesIn(tokens: readonly string[], template: string): readonly Hole[] | undefined {
  const symbols = tokens.map(symbolOf).join('');
  const isWide = template.includes(SYMBOL.wideHole);
  const [head = '', ...fixedParts] = template.split(isWide ? SYMBOL.wideHole : SYMBOL.hole);
  if (!symbols.startsWith(head) || !symbols.endsWith(fixedParts.at(-1) ?? '')) return undefined;
  const holes: Hole[] = [];
  let start = head.length;
  for (const [index, part] of fixedParts.entries()) {
    const end = index === fixedParts.length - 1 ? symbols.length - part.length : symbols.indexOf(part, start + 1);
    if (end <= start || (!isWide && /\s/.test(symbols.slice(start, end)))) return undefined;
    holes.push([start, end]);
    start = end + part.length;
  }
  return start === symbols.length ? holes : undefined;
}

/**
 * Aligns the parts between the separators one by one, because two random ids may have different numbers of tokens. Returns
 * undefined if the strings have different separators.
 */
function commonTokensByPart(a: readonly string[], b: readonly string[], separator: RegExp): Common | undefined {
  const [ownParts, otherParts] = [partsOf(a, separator), partsOf(b, separator)];
  const separatorsOf = (tokens: readonly string[]): string => tokens.filter((token) => separator.test(token)).join('');
  if (separatorsOf(a) !== separatorsOf(b)) return undefined;
  return ownParts.flatMap((part, index) => {
    const other = itemAt(otherParts, index);
    const common = commonTokens(part, other);
    return common.length === 0 && other.length > 0 ? [undefined] : common;
  });
}

/** The fine tokens that two strings share. Returns undefined unless some word holds both an id and another number. */
function commonFineTokens(a: readonly string[], b: readonly string[]): Common | undefined {
  if (a.length !== b.length) return undefined;
  const common = commonTokens(a, b);
  const within = a.map((word, index) =>
    common[index] === undefined ? commonInWord(word, itemAt(b, index)) : undefined,
  );
  if (within.every((each) => each === undefined)) return undefined;
  return common.flatMap(
    (token, index) => within[index] ?? (token === undefined ? [token] : tokensOf(token, FINE_TOKEN)),
  );
}

/** Two random words often share a digit, so they must differ only in the ids of sequences, or end in the same amount. */
function commonInWord(first: string, second: string): Common | undefined {
  if (TIME_OR_UUID.test(first)) return undefined;
  const [a, b] = [tokensOf(first, FINE_TOKEN), tokensOf(second, FINE_TOKEN)];
  const differsInIds = a.every(
    (token, index) => token === b[index] || [token, b[index] ?? ''].every((one) => SEQUENCE_ID.test(one)),
  );
  const common = a.length === b.length && differsInIds ? commonTokens(a, b) : [];
  if (common.some((token) => /\d/.test(token ?? ''))) return common;
  const end = AMOUNT_AT_END.exec(first)?.[0];
  return end !== undefined && second.endsWith(end) ? [undefined, ...tokensOf(end.slice(1), FINE_TOKEN)] : undefined;
}

/** Splits tokens into parts. Each separator is a part of its own. */
function partsOf(tokens: readonly string[], separator: RegExp): readonly (readonly string[])[] {
  const parts: string[][] = [[]];
  for (const token of tokens) {
    if (separator.test(token)) parts.push([token], []);
    else lastOf(parts).push(token);
  }
  return parts;
}

/** The tokens of `a`, with undefined for a hole. A time is always a hole, because two runs can share a minute. */
function commonTokens(a: readonly string[], b: readonly string[]): Common {
  const common = (other: (index: number) => string | undefined): (string | undefined)[] =>
    a.map((token, index) => (token === other(index) && !TIME_OR_UUID.test(token) ? token : undefined));
  const fromStart = common((index) => b[index]);
  if (a.length === b.length) return fromStart;
  // With different lengths, only the start and the end can be aligned. Everything between them becomes one hole.
  const shift = b.length - a.length;
  const startLength = a.findIndex((token, index) => token !== b[index]);
  const endIndex = a.findLastIndex((token, index) => token !== b[index + shift]) + 1;
  const end = common((index) => b[index + shift]).slice(Math.max(startLength, endIndex));
  return startLength < 0 ? [] : [...fromStart.slice(0, startLength), undefined, ...end];
}

/** Merges the holes that have only `WITHIN_VALUE` characters between them. */
function joinedHoles(tokens: Common): Common {
  const joined: (string | undefined)[] = [];
  for (const token of tokens) {
    const last = token === undefined ? joined.findLastIndex((each) => !WITHIN_VALUE.test(each ?? '')) : -1;
    if (last >= 0 && joined[last] === undefined) joined.length = last;
    joined.push(token);
  }
  return joined;
}

function tokensOf(text: string, token = TOKEN): readonly string[] {
  return text.match(token) ?? [];
}

/** The one character that stands for a token in a template, so that an index into a template is also an index of a token. */
function symbolOf(token: string): string {
  return STARTS_VALUE.test(token) ? SYMBOL.value : token.charAt(0);
}
