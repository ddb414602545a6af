/** The most digits that `toPrecision` supports. */
const DIGITS_MAX = 100;
/** A double preserves at least this many decimal digits, unless it is subnormal. */
const DIGITS_KEPT = 15;
const SMALLEST_NORMAL = 2.2250738585072014e-308;
const SHOWN_LENGTH_MAX = 40;

/**
 * Checks that a JSON or YAML number can be parsed as a double without losing digits. Returns an error message, or
 * undefined if the number is valid. 0.1 is accepted, and so is any printed form of a double, such as
 * 0.10000000000000001. 9007199254740993 and 1e999 are rejected.
 */
export function findLostDigits(text: string): string | undefined {
  const value = Number(text);
  if (isHeld(text, value)) return undefined;
  const shown = text.length > SHOWN_LENGTH_MAX ? `${text.slice(0, SHOWN_LENGTH_MAX - 3)}...` : text;
  return `${shown} would become ${value}, the nearest representable number; put it in quotes`;
}

function isHeld(text: string, value: number): boolean {
  if (!Number.isFinite(value)) return false;
  const written = decimalOf(text);
  // Accept the number if JavaScript prints the parsed double with the same digits. The `toPrecision` comparison below
  // can miss this case: `toPrecision` rounds ties up, but `String` rounds them to even.
  if (isSame(written, decimalOf(String(value)))) return true;
  // An integer is usually an id or a timestamp, so it must round-trip exactly.
  if (/^[-+]?\d+$/.test(text)) return Number.isSafeInteger(value);
  const { length } = written.digits;
  if (length <= DIGITS_KEPT && Math.abs(value) >= SMALLEST_NORMAL) return true;
  return length <= DIGITS_MAX && (length === 0 || isSame(written, decimalOf(value.toPrecision(length))));
}

interface Decimal {
  /** The significant digits, without leading or trailing zeros. '' for 0. */
  readonly digits: string;
  /** The power of ten of the last digit. */
  readonly exponent: number;
}

function isSame(left: Decimal, right: Decimal): boolean {
  return left.digits === right.digits && (left.digits === '' || left.exponent === right.exponent);
}

function decimalOf(text: string): Decimal {
  const [number = '', power = '0'] = text.toLowerCase().split('e');
  const [whole = '', fraction = ''] = number.replace(/^[-+]/, '').split('.');
  const all = whole + fraction;
  let first = 0;
  while (all[first] === '0') first++;
  let end = all.length;
  while (end > first && all[end - 1] === '0') end--;
  return { digits: all.slice(first, end), exponent: Number(power) - fraction.length + all.length - end };
}

/**
 * Matches a number that `JSON.parse` may not preserve. Most JSON contains no such number and needs only one parsing
 * pass.
 */
const MAY_BE_INEXACT = /\d[\d.]{15}|\d[eE]|-0/;
const JSON_TEXT_OR_NUMBER = /"[^"\\]*(?:\\.[^"\\]*)*"|-?\d[-+.\deE]*/g;

/** Applies `findLostDigits` to every number in valid JSON, and returns the first error message. */
export function findLostDigitsInJson(json: string): string | undefined {
  if (!MAY_BE_INEXACT.test(json)) return undefined;
  for (const [token] of json.matchAll(JSON_TEXT_OR_NUMBER)) {
    const lost = token.startsWith('"') ? undefined : findLostDigits(token);
    if (lost !== undefined) return lost;
  }
  return undefined;
}

/**
 * Like `JSON.parse`, for the output of other programs. A number that would lose digits, and any integer beyond 2^53,
 * becomes a string. -0.0, which is not plain data, becomes 0. Throws SyntaxError.
 */
export function parseKeepingDigits(json: string): unknown {
  const value: unknown = JSON.parse(json);
  if (!MAY_BE_INEXACT.test(json)) return value;
  const kept = json.replace(JSON_TEXT_OR_NUMBER, (token) => {
    if (token.startsWith('"')) return token;
    if (isKeptAsText(token)) return `"${token}"`;
    return Object.is(Number(token), -0) ? '0' : token;
  });
  return kept === json ? value : JSON.parse(kept);
}

/**
 * `parseKeepingDigits` keeps some numbers as strings. This converts such a string to the nearest number. Returns
 * undefined for any other string.
 */
export function nearestNumberTo(text: string): number | undefined {
  const isNumber = /^-?\d+(?:\.\d+)?(?:[eE][-+]?\d+)?$/.test(text);
  return isNumber && isKeptAsText(text) ? Number(text) : undefined;
}

/**
 * Whether `parseKeepingDigits` turns this number into a string. That includes every integer beyond 2^53, even one that
 * a double holds exactly. Otherwise some 64-bit ids would be parsed as numbers and others as strings.
 */
function isKeptAsText(number: string): boolean {
  return /^-?\d+$/.test(number) ? !Number.isSafeInteger(Number(number)) : !isHeld(number, Number(number));
}
