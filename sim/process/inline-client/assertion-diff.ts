// A client's failure reaches the test as a string. The diff of a failed assertion is the end of that string.
import type { RunResult } from '../../run.js';

const SEPARATOR = '\n\nDiff of the assertion:\n';
const LINES_MAX = 200;
const LINE_LENGTH_MAX = 500;

export function withDiff(stack: string, diff: string): string {
  const lines = diff.replace(/[^\P{Cc}\n\t]/gu, '�').split('\n');
  const shown = lines
    .slice(0, LINES_MAX)
    .map((line) => (line.length > LINE_LENGTH_MAX ? `${line.slice(0, LINE_LENGTH_MAX)}…` : line));
  const rest = lines.length > LINES_MAX ? `\nand ${lines.length - LINES_MAX} more lines` : '';
  return stack + SEPARATOR + shown.join('\n') + rest;
}

/** The lines of the diff, if a client's assertion failed the run. */
export function diffLines({ failures }: RunResult): readonly string[] {
  return failures?.[0]?.text.split(SEPARATOR)[1]?.split('\n') ?? [];
}
