/** The whole numbers of a flag, separated by commas. Throws a RangeError that says what it takes. */
export function wholeNumbers(name: string, text: string, least: number, most: number): readonly number[] {
  const found = text.split(',').map(Number);
  if (found.every((value) => Number.isInteger(value) && value >= least && value <= most)) return found;
  throw new RangeError(`--${name}: give whole numbers from ${least} to ${most}, not ${JSON.stringify(text)}`);
}
