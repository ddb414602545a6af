/**
 * Tests whether a subset of the items still fails. It is a generator, so that the caller controls where and when runs
 * execute.
 */
export type StillFails<T, Asked, Result> = (kept: readonly T[]) => Generator<Asked, boolean, Result>;

/**
 * Delta debugging (ddmin from Zeller and Hildebrandt, "Simplifying and Isolating Failure-Inducing Input", IEEE TSE
 * 2002), using complements only. It removes chunks, starting with halves. The result keeps the original order, still
 * fails, and is 1-minimal: removing any one item makes it pass. `stillFails` does not have to be monotone.
 * @param items The full list, which must fail.
 */
export function* minimalItems<T, Asked, Result>(
  items: readonly T[],
  stillFails: StillFails<T, Asked, Result>,
): Generator<Asked, readonly T[], Result> {
  if (items.length === 0 || (yield* stillFails([]))) return [];
  let kept = items;
  for (let size = Math.ceil(kept.length / 2); ; size = Math.ceil(size / 2)) {
    const before = kept.length;
    kept = yield* withoutPieces(kept, size, stillFails);
    if (size === 1 && kept.length === before) return kept;
  }
}

/**
 * Finds a short prefix that still fails, by bisection. If the items are in time order, a candidate repeats the failing run
 * exactly until its first missing item. So unlike other removals, this one cannot hide an earlier cause by chance.
 * @param items The full list, which must fail.
 */
export function* shortPrefix<T, Asked, Result>(
  items: readonly T[],
  stillFails: StillFails<T, Asked, Result>,
): Generator<Asked, void, Result> {
  for (let [passing, failing] = [0, items.length]; failing - passing > 1;) {
    const length = Math.floor((passing + failing) / 2);
    if (yield* stillFails(items.slice(0, length))) failing = length;
    else passing = length;
  }
}

/** Tries to remove each chunk of the given size in turn. */
function* withoutPieces<T, Asked, Result>(
  items: readonly T[],
  size: number,
  stillFails: StillFails<T, Asked, Result>,
): Generator<Asked, readonly T[], Result> {
  let kept = items;
  let at = 0;
  while (at < kept.length) {
    const rest = [...kept.slice(0, at), ...kept.slice(at + size)];
    if (rest.length > 0 && (yield* stillFails(rest))) kept = rest;
    else at += size;
  }
  return kept;
}

/** Like `minimalItems`, but yields each subset and expects the caller to pass back whether it still fails. */
export function partsToTry<T>(items: readonly T[]): Generator<readonly T[], readonly T[], boolean> {
  return minimalItems<T, readonly T[], boolean>(items, function* (kept) {
    return yield kept;
  });
}
