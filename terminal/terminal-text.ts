import pc from 'picocolors';
import { escapeControlCharacters } from '../service/parsing/characters.js';

/*
 * Task output, file contents and arguments may contain terminal escape codes, which must not reach the terminal. The
 * CLI's own colour codes appear in the same strings and must be kept. To distinguish them, `createColours` adds a
 * random tag to each colour code. Just before writing, `printable` removes the tags and escapes all untagged control
 * characters.
 */

export type Colours = ReturnType<typeof pc.createColors>;

const ESC = '\x1b';
const TAG = crypto.getRandomValues(new Uint32Array(2)).join(';');
const COLOUR_CODE = new RegExp(`${ESC}\\[(\\d+)m`, 'g');
const TAGGED_CODE = new RegExp(`${ESC}\\[(\\d+);${TAG}m`);

/** The string to write to a stream: colours from `createColours` are kept, and other control characters are escaped. */
export function printable(text: string): string {
  // Splitting at a pattern with one group puts the colour numbers at the odd indexes.
  return text
    .split(TAGGED_CODE)
    .map((part, index) => (index % 2 === 0 ? escapeControlCharacters(part) : `${ESC}[${part}m`))
    .join('');
}

/**
 * Tags every colour code in a string, so that `printable` will keep the code instead of escaping it. Any untrusted text
 * in the string must already have been escaped with `printable`.
 */
export function trustColours(text: string): string {
  return text.replace(COLOUR_CODE, `${ESC}[$1;${TAG}m`);
}

/** Colour functions whose results must be written through `printable`. */
export function createColours(isEnabled: boolean): Colours {
  const colours = pc.createColors(isEnabled);
  if (!isEnabled) return colours;
  const entries = Object.entries(colours).map(([name, paint]: [string, unknown]) => [
    name,
    typeof paint === 'function' ? (text: unknown): string => trustColours(paint(printable(String(text)))) : paint,
  ]);
  return Object.fromEntries(entries) as Colours;
}

export function printError(line: string): void {
  process.stderr.write(`${printable(line)}\n`);
}
