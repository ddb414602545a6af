// Translates positions in compiled modules to the user's files and lines.
import { SourceMap, type SourceMapPayload } from 'node:module';
import { isAbsolute, relative, sep } from 'node:path';
import { cwd } from 'node:process';
import { fileURLToPath, pathToFileURL } from 'node:url';
import type { CallGraph } from './call-graph.js';
import { Edits, type Edit } from './edits.js';
import { sourceMapComment } from './line-map.js';

/** Stands for a position in a package. Packages have no sites. */
export const NO_SITE = -1;

const POSITION = /(?<=\(|at |at async )((?:\/|[A-Za-z]:\\)[^()\n]*?):(\d+):(\d+)/g;
const OWN_FOLDER = fileURLToPath(new URL('../../..', import.meta.url));
const SOURCE_LENGTH_MAX = 160;
const hostFolder = cwd();

/** What is known about the positions in one of the user's own modules. */
export interface FilePlaces {
  /** The original line of each site, and the text of that line. */
  readonly sites: readonly (readonly [line: number, source: string])[];
  readonly callGraph: CallGraph | undefined;
  /** Set if the module was compiled from TypeScript. The edits shift the columns in its stack traces. */
  readonly compiled: { readonly source: string; readonly sourceMap: string; readonly edits: Edit[] } | undefined;
  /** Set if the module names a source map of its own. */
  readonly built?: EditedSource;
  /** Set for any other JavaScript module. */
  readonly plain?: EditedSource;
}

interface EditedSource {
  readonly source: string;
  readonly edits: Edit[];
  /** The length of the code before the first line. */
  readonly offset: number;
}

/** These tables grow with the compiled modules, which a thread keeps for all runs. */
const sites: { readonly place: string; readonly source: string }[] = [];
const userFiles = new Map<string, FilePlaces>();
const sourceMaps = new Map<string, SourceMap>();
/** The source maps of the modules that were compiled without `await`, by file. */
export const loweringMaps = new Map<string, string>();

/** Whether this is one of Orrery's own modules. */
export function isOwnFile(file: string): boolean {
  return (
    file.startsWith(OWN_FOLDER) &&
    !/[\\/](examples|bench|node_modules)[\\/]|\.fixture\./.test(file.slice(OWN_FOLDER.length - 1))
  );
}

/** Orrery's own modules count as a package even if Orrery is linked. */
export function isPackageFile(file: string): boolean {
  return /[\\/]node_modules[\\/]/.test(file) || isOwnFile(file);
}

/** Numbers the positions at which one of the user's modules is instrumented. */
export class SiteCollector {
  callGraph: CallGraph | undefined;
  private readonly sites: (readonly [number, string])[] = [];
  private readonly lines: readonly string[];

  constructor(
    private readonly file: string,
    private readonly text: string,
    private readonly edits: Edits,
    private readonly sourceMap: string | undefined,
  ) {
    this.lines = text.split('\n');
  }

  /** @param code The compiled module without its header, which columns do not count. */
  placesIn(code: string): FilePlaces {
    const {
      callGraph,
      sourceMap,
      edits: { source, edits },
    } = this;
    if (sourceMap !== undefined) return { sites: this.sites, callGraph, compiled: { source, sourceMap, edits } };
    const kind = source.includes('# sourceMappingURL=') ? 'built' : 'plain';
    const edited = { source, edits, offset: code.indexOf(this.edits.apply()) };
    return { sites: this.sites, callGraph, compiled: undefined, [kind]: edited };
  }

  /** Returns the site's number within the module. Lines and columns start at 1. */
  add(line: number, column: number): number {
    const original = originalLine(this.sourceMap, line, column);
    return this.sites.push([original, (this.lines[original - 1] ?? '').trim().slice(0, SOURCE_LENGTH_MAX)]) - 1;
  }

  /** The comment that tells a debugger about the module's source. */
  debuggerComment(): string {
    const originals = this.edits.source
      .split('\n')
      .map((line, index) => originalLine(this.sourceMap, index + 1, Math.max(0, line.search(/\S/)) + 1));
    return sourceMapComment(pathToFileURL(this.file).href, this.text, originals);
  }
}

/** Registers one of the user's own modules. Returns the number of its first site in this thread. */
export function addUserFile(file: string, places: FilePlaces): number {
  const [first, path] = [sites.length, shortPath(file)];
  userFiles.set(file, places);
  for (const [line, source] of places.sites) sites.push({ place: `${path}:${line}`, source });
  return first;
}

/** Undefined unless this is one of the user's own modules. */
export function placesOf(file: string): FilePlaces | undefined {
  return userFiles.get(file);
}

/** Returns `file:line`. The path is relative to the working directory if the file is inside it. */
export function describeSite(site: number): string {
  return sites[site]!.place;
}

/** The text of a site's line, without indentation. */
export function sourceOfSite(site: number): string {
  return sites[site]!.source;
}

/** Corrects the lines of TypeScript files and the columns of JavaScript files in any stack traces that the text contains. */
export function mapStack(text: string): string {
  return text.replace(POSITION, (position, file: string, line: string, column: string) => {
    const { compiled, plain } = userFiles.get(file) ?? {};
    if (plain !== undefined) return `${file}:${line}:${uneditedColumn(plain, Number(line), Number(column))}`;
    if (compiled === undefined) return position;
    const originalColumn = new Edits(compiled.source, compiled.edits).originalColumn(Number(line), Number(column));
    return `${file}:${originalLine(compiled.sourceMap, Number(line), originalColumn)}:1`;
  });
}

/** Translates a column in a compiled JavaScript module to the file on disk. */
export function uneditedColumn({ source, edits, offset }: EditedSource, line: number, column: number): number {
  return new Edits(source, edits).originalColumn(line, line === 1 ? Math.max(1, column - offset) : column);
}

/** Corrects the position in a frame of a module that was compiled without `await`. */
export function withAwaitsRestored(frame: string, file: string): string {
  const sourceMap = loweringMaps.get(file);
  if (sourceMap === undefined) return frame;
  return frame.replace(
    /:(\d+):(\d+)(?=\)?$)/,
    (_position, line: string, column: string) => `:${originalLine(sourceMap, Number(line), Number(column))}:${column}`,
  );
}

/** The first frame of a stack trace that is in one of the user's own modules, as `file:line`. */
export function userPlaceIn(stack: string): string | undefined {
  for (const [, file, line] of stack.matchAll(POSITION)) {
    if (userFiles.has(file!)) return `${shortPath(file!)}:${line}`;
  }
  return undefined;
}

/** The path to show for a file. It has forward slashes on every system. */
export function shortPath(file: string): string {
  const path = relative(hostFolder, file);
  return (path.startsWith('..') || isAbsolute(path) ? file : path || '.').replaceAll(sep, '/');
}

function originalLine(sourceMap: string | undefined, line: number, column: number): number {
  if (sourceMap === undefined) return line;
  if (!sourceMaps.has(sourceMap)) sourceMaps.set(sourceMap, new SourceMap(JSON.parse(sourceMap) as SourceMapPayload));
  const entry = sourceMaps.get(sourceMap)!.findEntry(line - 1, column - 1);
  return 'originalLine' in entry ? entry.originalLine + 1 : line;
}
