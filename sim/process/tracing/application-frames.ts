// Reads the application's lines from the stack. A built or bundled file is traced to its sources through its source map.
import { Buffer } from 'node:buffer';
import { readFileSync } from 'node:fs';
import { SourceMap, type SourceMapPayload } from 'node:module';
import { dirname, resolve } from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';
import type { Stack } from '../../races/access/records.js';
import { onHost } from '../globals.js';
import {
  isPackageFile,
  mapStack,
  placesOf,
  shortPath,
  uneditedColumn,
  withAwaitsRestored,
} from '../modules/source-places.js';
import type { Process } from '../process.js';
import { orUndefined } from '../../../runtime/assert.js';

type Frame = Stack['frames'][number];

interface Mapping {
  readonly map: SourceMap;
  readonly folder: string;
  readonly contents: ReadonlyMap<string, string | undefined>;
}

const STACK_DEPTH = 50;
const FRAMES_MAX = 6;
const SOURCE_LENGTH_MAX = 300;

// These tables grow with the compiled modules, which a thread keeps for all runs.
const frames = new Map<string, Frame | undefined>();
const mappings = new Map<string, Mapping | undefined>();
const texts = new Map<string, readonly string[]>();

/** Innermost first, including the async functions that await the running one. */
export function applicationFrames(process: Process): Stack['frames'] {
  const { stackTraceLimit, prepareStackTrace } = Error;
  [Error.stackTraceLimit, Error.prepareStackTrace] = [STACK_DEPTH, (_error, sites) => sites];
  const sites = new Error().stack as unknown as NodeJS.CallSite[] | string;
  [Error.stackTraceLimit, Error.prepareStackTrace] = [stackTraceLimit, prepareStackTrace];
  const found: Frame[] = [];
  // V8 formats the stack itself while it is already formatting another.
  for (const site of Array.isArray(sites) ? sites : []) {
    const file = site.getFileName() ?? '';
    if (found.length === FRAMES_MAX || placesOf(file) === undefined) continue;
    const position = `${file}:${site.getLineNumber()}:${site.getColumnNumber()}`;
    const key = process.thread?.hasOwnPromiseQueue ? withAwaitsRestored(position, file) : position;
    if (!frames.has(key))
      frames.set(
        key,
        onHost(() => frameAt(file, key)),
      );
    const frame = frames.get(key);
    if (frame !== undefined && frame.place !== found.at(-1)?.place) found.push(frame);
  }
  return found;
}

function frameAt(file: string, position: string): Frame | undefined {
  const [line = 1, column = 1] = mapStack(`(${position}`).split(':').slice(-2).map(Number);
  const { built } = placesOf(file)!;
  if (built !== undefined && !mappings.has(file)) mappings.set(file, readMapping(file, built.source));
  const mapping = mappings.get(file);
  if (built === undefined || mapping === undefined) return frameOf(file, line);
  const entry = mapping.map.findEntry(line - 1, uneditedColumn(built, line, column) - 1);
  // Code without an entry is a helper that the compiler has added.
  if (!('originalSource' in entry) || typeof entry.originalSource !== 'string') return undefined;
  const source = sourcePath(entry.originalSource, mapping.folder);
  return isPackageFile(source)
    ? undefined
    : frameOf(source, entry.originalLine + 1, mapping.contents.get(entry.originalSource));
}

function frameOf(file: string, line: number, content?: string): Frame {
  if (!texts.has(file)) texts.set(file, (content ?? orUndefined(() => readFileSync(file, 'utf8')) ?? '').split('\n'));
  const [own = '', next = ''] = texts
    .get(file)!
    .slice(line - 1, line + 1)
    .map((text) => text.trim());
  // A long statement starts on the line after the call.
  const source = /[(`]$/.test(own) ? own + next : own;
  return { place: `${shortPath(file)}:${line}`, source: source.slice(0, SOURCE_LENGTH_MAX) };
}

function readMapping(file: string, source: string): Mapping | undefined {
  // A missing or damaged source map leaves the lines of the built file.
  return orUndefined(() => {
    const address = /=(\S+)/.exec(source.slice(source.lastIndexOf('# sourceMappingURL=')))![1]!;
    const inline = /^data:[^,]*;base64,/.exec(address)?.[0];
    const path = inline ? file : fileURLToPath(new URL(address, pathToFileURL(file)));
    const json = inline ? Buffer.from(address.slice(inline.length), 'base64') : readFileSync(path);
    const payload = JSON.parse(json.toString()) as Partial<SourceMapPayload>;
    return {
      map: new SourceMap(payload as SourceMapPayload),
      folder: resolve(dirname(path), payload.sourceRoot ?? ''),
      contents: new Map(
        payload.sources?.map((name, index) => [name ?? '', payload.sourcesContent?.[index] ?? undefined]),
      ),
    };
  });
}

/** Bundlers name sources as in `webpack://app/./src/db.ts` and `turbopack:///[project]/src/db.ts`. */
function sourcePath(source: string, folder: string): string {
  const decoded = orUndefined(() => decodeURI(source)) ?? source;
  const inProject = /^(?!file)[\w-]+:\/\/[^/]*\/(?:\[project\]\/)?([^?]*)/.exec(decoded)?.[1];
  return inProject === undefined
    ? resolve(folder, decoded.replace(/^file:\/\/(\/(?=[A-Za-z]:))?/, ''))
    : resolve(inProject);
}
