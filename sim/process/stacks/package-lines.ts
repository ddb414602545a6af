// Packages are not instrumented. Their lines are read from the stack when they do something that an explanation shows.
import { readFileSync } from 'node:fs';
import { types } from 'node:util';
import type { RanLine } from '../../world/host/machine.js';
import { runningProcess } from '../globals.js';
import { StackTraces } from './stack-traces.js';
import { isPackageFile, shortPath } from '../modules/source-places.js';
import type { Process } from '../process.js';

const LINES_MAX = 2;
const SOURCE_LENGTH_MAX = 160;
const FILES_MAX = 200;
/** The lines before a `throw` usually hold its condition. */
const CONTEXT_LINES = 3;
/** Node's and the simulator's own frames do not start with a path. */
const FRAME = /^\s+at (?:.*\(|async )?((?:\/|[A-Za-z]:\\)[^()\n]*?):(\d+):\d+/gm;
const IN_PACKAGE = /[\\/]node_modules[\\/](?!orrery[\\/]|@?vitest[\\/]|chai[\\/])(?!.*[\\/]node_modules[\\/])/;

interface Frame {
  readonly file: string;
  readonly line: number;
}

const files = new Map<string, readonly string[]>();

/** The lines of packages that made the current call, innermost first. Empty if the user's own code made it. */
export function callingPackageLines(): readonly RanLine[] {
  const process = runningProcess();
  // Reading the stack is slow.
  if (process?.modules.hasPackages !== true) return [];
  const frames = framesOf(process.local(StackTraces).current()).slice(0, LINES_MAX);
  const firstOwn = frames.findIndex(({ file }) => !IN_PACKAGE.test(file));
  return frames.slice(0, firstOwn < 0 ? LINES_MAX : firstOwn).map(lineOf);
}

/** The user's `file:line` that made the current call itself, and not through a library. */
export function callingOwnPlace(): string | undefined {
  const traces = runningProcess()?.local(StackTraces);
  const file = traces?.callingFile() ?? '';
  if (traces === undefined || file === '' || file.startsWith('file:') || isPackageFile(file)) return undefined;
  const [frame] = framesOf(traces.current());
  return frame && lineOf(frame).place;
}

/** The innermost lines of packages in a printed stack trace. If a package created the error, the lines before come first. */
export function packageLinesIn(stack: string): readonly RanLine[] {
  const frames = framesOf(stack);
  const inPackages = frames.filter(({ file }) => IN_PACKAGE.test(file)).slice(0, LINES_MAX);
  const [first] = inPackages;
  if (first === undefined) return [];
  const count = first === frames[0] ? CONTEXT_LINES : 0;
  const before = Array.from({ length: count }, (_, index) => ({ ...first, line: first.line - count + index }));
  return [...before, ...inPackages].map(lineOf).filter(({ source }) => /\w/.test(source));
}

/** If an emitter threw this error for lack of a listener, narrates which one, as Node's own crash report does. */
export function narrateUnheardError(process: Process, error: unknown): void {
  if (!process.system.isNarrated || !types.isNativeError(error)) return;
  const key = Object.getOwnPropertySymbols(error).find(
    ({ description }) => description === 'kEnhanceStackBeforeInspector',
  );
  if (key === undefined || typeof error.stack !== 'string') return;
  const emitted = (Reflect.get(error, key) as () => string)().slice(error.stack.length);
  const packageLines = packageLinesIn(process.local(StackTraces).forReport(emitted));
  process.system.narrate({
    type: 'process-unheard-error',
    emitter: /on (\S+) instance/.exec(emitted)?.[1] ?? 'EventEmitter',
    packageLines,
  });
}

function framesOf(stack: string): readonly Frame[] {
  return Array.from(stack.matchAll(FRAME), ([, file, line]) => ({ file: file!, line: Number(line) }));
}

function lineOf({ file, line }: Frame): RanLine {
  if (files.size === FILES_MAX) files.clear();
  if (!files.has(file)) files.set(file, readLines(file));
  return {
    place: `${shortPath(file)}:${line}`,
    source: (files.get(file)![line - 1] ?? '').trim().slice(0, SOURCE_LENGTH_MAX),
  };
}

function readLines(file: string): readonly string[] {
  try {
    return readFileSync(file, 'utf8').split('\n');
  } catch {
    // A program can give any name to code that it compiles.
    return [];
  }
}
