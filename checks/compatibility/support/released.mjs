// The lists in programs/released/ have one line for each name that the release had. A later build may have more.
import { readFileSync, writeFileSync } from 'node:fs';
import { inKit } from './files.mjs';
import { say } from './values.mjs';

/** True under `run.mjs --accept`, when the lists are written from the build instead of compared with it. */
export const isRecording = process.env.COMPAT_RECORD === '1';

export const readReleased = (file) =>
  readFileSync(inKit(`programs/released/${file}`), 'utf8')
    .trim()
    .split('\n');

export function recordReleased(file, lines) {
  writeFileSync(inKit(`programs/released/${file}`), `${[...new Set(lines)].join('\n')}\n`);
}

/** Prints the lines of a list that the build lacks. */
export function sayMissing(file, lines) {
  if (isRecording) recordReleased(file, lines);
  const present = new Set(lines);
  say(
    `missing from ${file}`,
    readReleased(file).filter((line) => !present.has(line)),
  );
}
