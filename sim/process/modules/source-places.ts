// Translates positions in compiled modules to the user's files and lines.
import { SourceMap, type SourceMapPayload } from 'node:module';
import { isAbsolute, relative } from 'node:path';
import { cwd } from 'node:process';
import { fileURLToPath, pathToFileURL } from 'node:url';
import type { Edits } from './edits.js';
import { sourceMapComment } from './line-map.js';

/** Stands for a position in a package. Packages have no sites. */
export const NO_SITE = -1;

const POSITION = /(?<=\(|at |at async )((?:\/|[A-Za-z]:\\)[^()\n]*?):(\d+):(\d+)/g;
const OWN_FOLDER = fileURLToPath(new URL('../../..', import.meta.url));
const SOURCE_LENGTH_MAX = 160;
const hostFolder = cwd();

/** These tables grow with the compiled modules, which a thread keeps for all runs. */
const sites: { readonly place: string; readonly source: string }[] = [];
const userFiles = new Map<string, readonly string[]>();
const sourceMaps = new Map<string, SourceMap>();
const instrumentation = new Map<string, Edits>();

/** Orrery's own modules count as a package even if Orrery is linked. */
export function isPackageFile(file: string): boolean {
  return (
    /[\\/]node_modules[\\/]/.test(file) ||
    (file.startsWith(OWN_FOLDER) && !/[\\/](examples|bench)[\\/]|\.fixture\./.test(file.slice(OWN_FOLDER.length - 1)))
  );
}

/**
 * Registers one of the user's own modules. Returns the comment that tells a debugger about its source.
 * @param compiled Set if the module was compiled from TypeScript.
 */
export function addUserFile(file: string, text: string, compiled?: { source: string; sourceMap: string }): string {
  userFiles.set(file, text.split('\n'));
  if (compiled !== undefined) sourceMaps.set(file, new SourceMap(JSON.parse(compiled.sourceMap) as SourceMapPayload));
  const lines = (compiled?.source ?? text).split('\n');
  const originals = lines.map((line, index) => originalLine(file, index + 1, Math.max(0, line.search(/\S/)) + 1));
  return sourceMapComment(pathToFileURL(file).href, text, originals);
}

/** Remembers how one of the user's modules was instrumented, which shifts the columns in its stack traces. */
export function addEdits(file: string, edits: Edits): void {
  if (sourceMaps.has(file)) instrumentation.set(file, edits);
}

/** Returns a number that stands for a position in instrumented code. Lines and columns start at 1. */
export function addSite(file: string, line: number, column: number): number {
  const original = originalLine(file, line, column);
  const source = (userFiles.get(file)?.[original - 1] ?? '').trim().slice(0, SOURCE_LENGTH_MAX);
  return sites.push({ place: `${shortPath(file)}:${original}`, source }) - 1;
}

/** Returns `file:line`. The path is relative to the working directory if the file is inside it. */
export function describeSite(site: number): string {
  return sites[site]!.place;
}

/** The text of a site's line, without indentation. */
export function sourceOfSite(site: number): string {
  return sites[site]!.source;
}

/** Corrects the lines of TypeScript files in any stack traces that the text contains. */
export function mapStack(text: string): string {
  if (sourceMaps.size === 0) return text;
  return text.replace(POSITION, (position, file: string, line: string, column: string) =>
    sourceMaps.has(file) ? `${file}:${lineOfFrame(file, Number(line), Number(column))}:1` : position,
  );
}

/** The first frame of a stack trace that is in one of the user's own modules, as `file:line`. */
export function userPlaceIn(stack: string): string | undefined {
  for (const [, file, line] of stack.matchAll(POSITION)) {
    if (userFiles.has(file!)) return `${shortPath(file!)}:${line}`;
  }
  return undefined;
}

export function shortPath(file: string): string {
  const path = relative(hostFolder, file);
  return path.startsWith('..') || isAbsolute(path) ? file : path || '.';
}

function lineOfFrame(file: string, line: number, column: number): number {
  return originalLine(file, line, instrumentation.get(file)?.originalColumn(line, column) ?? column);
}

function originalLine(file: string, line: number, column: number): number {
  const entry = sourceMaps.get(file)?.findEntry(line - 1, column - 1);
  return entry !== undefined && 'originalLine' in entry ? entry.originalLine + 1 : line;
}
