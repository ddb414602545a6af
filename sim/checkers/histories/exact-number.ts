/** A double preserves this many significant digits. */
const DIGITS_SAFE = 15;
const WRITTEN = /^([-+]?)(\d*)\.?(\d*)(?:[eE]([-+]?\d+))?$/;
/** Doubles of this size or larger are printed with an exponent. */
const PLAIN_DIGITS_BELOW = 1e21;
/** A number that would need more digits than this is formatted with an exponent. */
const PLACES_MAX = 400;

/** An exact decimal: ±digits · 10^exponent. `digits` has no leading or trailing zeros. */
interface Decimal {
  readonly sign: string;
  readonly digits: string;
  readonly exponent: bigint;
}

/**
 * Parses a number without rounding. If a double cannot represent it, or it is an integer above 2^53, returns a string
 * of all its digits. Different notations of one value give the same string.
 */
export function exactNumber(written: string): number | string {
  const value = Number(written);
  // Adding 0 turns -0 into 0.
  if (written.length <= DIGITS_SAFE && !/[eE]/.test(written)) return value + 0;
  const decimal = decimalOf(written);
  if (decimal.digits === '') return 0;
  const isLargeInteger =
    Number.isInteger(value) && !Number.isSafeInteger(value) && Math.abs(value) < PLAIN_DIGITS_BELOW;
  const survivesRoundTrip = Number.isFinite(value) && isSame(decimalOf(String(value)), decimal);
  return survivesRoundTrip && !isLargeInteger ? value : textOfDecimal(decimal);
}

/** Converts a number, or a string of digits (used above 2^53), to an integer. Anything else gives undefined. */
export function wholeNumberOf(value: unknown): bigint | undefined {
  if (typeof value === 'number') {
    if (Number.isSafeInteger(value)) return BigInt(value);
    return Number.isInteger(value) ? wholeNumberOf(textOfDecimal(decimalOf(String(value)))) : undefined;
  }
  return typeof value === 'string' && /^-?\d+$/.test(value) ? BigInt(value) : undefined;
}

function decimalOf(written: string): Decimal {
  const [, sign = '', whole = '', fraction = '', exponent = '0'] = WRITTEN.exec(written) ?? [];
  const digits = (whole + fraction).replace(/^0+/, '');
  let end = digits.length;
  while (digits[end - 1] === '0') end--;
  return {
    sign: sign === '-' ? '-' : '',
    digits: digits.slice(0, end),
    exponent: BigInt(exponent) - BigInt(fraction.length) + BigInt(digits.length - end),
  };
}

function isSame(left: Decimal, right: Decimal): boolean {
  return left.digits === right.digits && left.exponent === right.exponent && left.sign === right.sign;
}

function textOfDecimal({ sign, digits, exponent }: Decimal): string {
  const places = Number(exponent);
  if (Math.abs(places) > PLACES_MAX) return `${sign}${digits}e${exponent}`;
  if (places >= 0) return sign + digits + '0'.repeat(places);
  const padded = digits.padStart(1 - places, '0');
  return `${sign}${padded.slice(0, places)}.${padded.slice(places)}`;
}
