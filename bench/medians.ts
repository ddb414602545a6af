/** One value per round. A round without a result has none. */
type Rounds = readonly (number | undefined)[];

export function median(rounds: Rounds): number | undefined {
  const sorted = rounds.filter((value) => value !== undefined).sort((a, b) => a - b);
  const middle = (sorted.length - 1) / 2;
  return sorted.length === 0 ? undefined : (sorted[Math.floor(middle)]! + sorted[Math.ceil(middle)]!) / 2;
}

/** The median of each round's ratio. Unlike a ratio of medians, it compares only runs that were close in time. */
export function medianRatio(own: Rounds, other: Rounds): number | undefined {
  return median(
    own.map((value, round) => (value === undefined || other[round] === undefined ? undefined : value / other[round])),
  );
}
