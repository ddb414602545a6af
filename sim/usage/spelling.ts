import { nearest } from '../../runtime/parsing/did-you-mean.js';

const TYPO_LENGTH_MAX = 2;

/**
 * Whether `name` looks like a typo of a known name. Related names often share most of their letters, as `lease-lost` and
 * `lease-kept` do. A typo differs in a letter or two.
 */
export function isTypo(name: string, known: readonly string[]): boolean {
  const meant = nearest(name, known);
  if (meant === undefined) return false;
  const [given, wanted] = [name.toLowerCase(), meant.toLowerCase()];
  const shorter = Math.min(given.length, wanted.length);
  let head = 0;
  while (head < shorter && given[head] === wanted[head]) head++;
  let tail = 0;
  while (head + tail < shorter && given.at(-1 - tail) === wanted.at(-1 - tail)) tail++;
  return Math.max(given.length, wanted.length) - head - tail <= TYPO_LENGTH_MAX;
}

/**
 * Quotes a name, and suggests the known name that was probably meant.
 * @param taken Names not to suggest, because the user has already written them.
 */
export function withSuggestion(name: string, known: readonly string[], taken: readonly string[]): string {
  const meant = nearest(
    name,
    known.filter((other) => !taken.includes(other)),
  );
  return `${JSON.stringify(name)}${meant === undefined ? '' : ` (did you mean ${JSON.stringify(meant)}?)`}`;
}
