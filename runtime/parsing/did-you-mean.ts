/**
 * Returns the candidate that was probably meant, or undefined. At most a third of the candidate's letters may differ.
 */
export function nearest(word: string, candidates: readonly string[]): string | undefined {
  let best: string | undefined;
  let bestDistance = Number.MAX_SAFE_INTEGER;
  for (const candidate of candidates) {
    const distance = editDistance(word.toLowerCase(), candidate.toLowerCase());
    const isNear = distance * 3 <= Math.max(3, candidate.length);
    if (isNear && distance < bestDistance) {
      best = candidate;
      bestDistance = distance;
    }
  }
  return best;
}

/** Restricted Damerau-Levenshtein distance: insertions, deletions, substitutions and swaps of adjacent letters. */
function editDistance(from: string, to: string): number {
  if (from.length > 64 || to.length > 64) return Number.MAX_SAFE_INTEGER;
  let beforePrevious: number[] = [];
  let previous = Array.from({ length: to.length + 1 }, (_, index) => index);
  for (let i = 1; i <= from.length; i++) {
    const row = [i];
    for (let j = 1; j <= to.length; j++) {
      const substitution = (previous[j - 1] ?? 0) + (from[i - 1] === to[j - 1] ? 0 : 1);
      let cost = Math.min(substitution, (previous[j] ?? 0) + 1, (row[j - 1] ?? 0) + 1);
      const isSwap = i > 1 && j > 1 && from[i - 1] === to[j - 2] && from[i - 2] === to[j - 1];
      if (isSwap) cost = Math.min(cost, (beforePrevious[j - 2] ?? 0) + 1);
      row[j] = cost;
    }
    beforePrevious = previous;
    previous = row;
  }
  return previous[to.length] ?? 0;
}

/** Returns an error message that starts with the first unknown option's name, or undefined. Undefined values are ignored. */
export function validateOptionNames(options: object, known: readonly string[]): string | undefined {
  const unknown = Object.keys(options).find(
    (name) => !known.includes(name) && Reflect.get(options, name) !== undefined,
  );
  if (unknown === undefined) return undefined;
  const meant = nearest(unknown, known);
  const suggestion = meant === undefined ? '' : `; did you mean "${meant}"?`;
  return `${unknown}: there is no such option; the options are ${known.join(', ')}${suggestion}`;
}
