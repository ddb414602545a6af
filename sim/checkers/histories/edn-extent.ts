// Finds where EDN *forms* end, without parsing them. A form is one value, such as `:a`, `"b"` or `[1 2]`.

const SPACE = 32;
const COMMA = 44;
const SEMICOLON = 59;
/** By ASCII code: whether the character ends a token. */
const IS_DELIMITER: readonly boolean[] = Array.from(
  { length: 128 },
  (_, code) => code <= SPACE || '"(),;[]{}'.includes(String.fromCharCode(code)),
);

export const CLOSERS: Readonly<Record<string, string>> = { '(': ')', '[': ']', '{': '}' };
/**
 * Marks that the next form is metadata (`^`) or is discarded (`#_`), so the real form is still to come. For example,
 * the form `^:foo [1 2]` does not end with `:foo`.
 */
const BEFORE_A_FORM = '^';

/**
 * Finds the end of the form that starts at `from`. Also handles forms that cannot be parsed, such as `#<Exception a >
 * b>` or a very deeply nested stack trace.
 * @returns undefined if the input ends first or the brackets do not match.
 */
export function endOfForm(text: string, from: number): number | undefined {
  // A stack of what must still come: the closer of each open bracket, or BEFORE_A_FORM.
  const awaited: string[] = [];
  let at = from;
  for (;;) {
    at = endOfSpace(text, at);
    const character = text[at];
    if (character === undefined) return undefined;
    const prefix = endOfPrefix(text, at);
    if (prefix !== undefined) {
      if (character === '^' || text[at + 1] === '_') awaited.push(BEFORE_A_FORM);
      at = prefix;
      continue;
    }
    const closer = CLOSERS[character];
    if (closer !== undefined) {
      awaited.push(closer);
      at++;
      continue;
    }
    if (')]}'.includes(character)) {
      if (awaited.pop() !== character) return undefined;
      at++;
    } else at = endOfAtom(text, at);
    // A form has just ended. It is the outermost one if nothing more is awaited.
    if (awaited.at(-1) === BEFORE_A_FORM) awaited.pop();
    else if (awaited.length === 0) return Math.min(at, text.length);
  }
}

/** Returns the position after whitespace, commas and comments. */
export function endOfSpace(text: string, from: number): number {
  for (let at = from; ; at++) {
    const code = text.charCodeAt(at);
    if (code === SEMICOLON) {
      const end = text.indexOf('\n', at);
      if (end < 0) return text.length;
      at = end;
    } else if (!(code <= SPACE || code === COMMA)) return at;
  }
}

/** Returns the position after a token. A token ends at whitespace, a comma or the delimiter of another form. */
export function endOfWord(text: string, from: number): number {
  let at = from;
  while (at < text.length && !IS_DELIMITER[text.charCodeAt(at)]) at++;
  return at;
}

/** Returns the position after `#<…>`, Clojure's notation for unreadable objects. `->` and `=>` do not close it. */
export function endOfUnreadable(text: string, from: number): number {
  let depth = 0;
  for (let at = from + 1; at < text.length && text[at] !== '\n'; at++) {
    if (text[at] === '<') depth++;
    const isArrow = text[at - 1] === '-' || text[at - 1] === '=';
    if (text[at] === '>' && !isArrow && --depth === 0) return at + 1;
  }
  const end = text.indexOf('\n', from);
  return end < 0 ? text.length : end;
}

/** Returns the position after a form's prefix: a tag, `^`, `#_`, or the `#` of a set, function or regex. */
function endOfPrefix(text: string, at: number): number | undefined {
  if (text[at] === '^') return at + 1;
  if (text[at] !== '#') return undefined;
  const next = text[at + 1] ?? '';
  if (next === '<' || next === '#') return undefined;
  if ('{("'.includes(next)) return at + 1;
  return next === '_' ? at + 2 : endOfWord(text, at + 1);
}

function endOfAtom(text: string, at: number): number {
  if (text[at] === '"') {
    let end = at + 1;
    while (end < text.length && text[end] !== '"') end += text[end] === '\\' ? 2 : 1;
    return end + 1;
  }
  if (text[at] === '\\') return endOfWord(text, at + 2);
  if (text.startsWith('#<', at)) return endOfUnreadable(text, at);
  return Math.max(at + 1, endOfWord(text, at));
}
