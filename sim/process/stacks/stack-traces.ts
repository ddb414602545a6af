// A stack trace can reach the network, as in Express's error page. So it must be the same in every folder and for
// every command.
import { dirname, relative, resolve, sep } from 'node:path';
import { realFile } from '../host/real-files.js';
import { TIMEOUT_SCRIPT } from '../host/timeout.js';
import { packageFolderOf } from '../modules/packages.js';
import { isOwnFile, mapStack, withAwaitsRestored } from '../modules/source-places.js';
import type { Process } from '../process.js';

const RELATIVE_FILE = /(?<=\(|at |at async )\.\.?\/[^()\n]*?(?=:\d+:\d+)/g;
const ENTRY_FILE = /[\\/]simulated-process\.[jt]s$/;
const SIMULATED_API = /[\\/]sim[\\/]process[\\/]/;
const HIDDEN_FILE = /[\\/]process[\\/](tracing[\\/]origins|host[\\/](timeout|thread-control))\.[jt]s$/;
/** The frames that `withOwnTimeout` adds. */
const TIMEOUT_FRAMES = 6;

/** Formats the stack traces of one process, with paths that are relative to its project. */
export class StackTraces {
  private readonly project: string;
  private readonly realPaths = new Map<string, string>();
  private hiddenFrames = 0;
  private hidesTimeouts = false;

  constructor(private readonly process: Process) {
    const folder = process.params.project ?? packageFolderOf(process.mainFile);
    this.project = realFile(folder)?.path ?? folder;
  }

  /** The process's `Error.prepareStackTrace`. It omits the simulator's frames. */
  readonly format = (error: Error, frames: readonly NodeJS.CallSite[]): string => {
    const { project } = this;
    let text = project === dirname(project) ? titleOf(error) : titleOf(error).replaceAll(project + sep, './');
    for (const frame of this.withoutHidden(frames)) {
      const file =
        frame.getFileName() ?? /\(((?:\/|[A-Z]:\\)[^()]*):\d+:\d+\)/.exec(frame.getEvalOrigin() ?? '')?.[1] ?? '';
      // The frames of the simulator have URLs, because Node loaded its modules.
      const isSimulator = file.startsWith('file:') || (isOwnFile(file) && file.includes(`${sep}sim${sep}`));
      if (isSimulator && ENTRY_FILE.test(file) && frame.getFunctionName() === 'call') break;
      if (!isSimulator) text += `\n    at ${this.describe(frame, file).replace(file, () => this.shorten(file))}`;
    }
    return text;
  };

  /** The stack of the caller, for a report. */
  current(): string {
    const { stackTraceLimit, prepareStackTrace } = Error;
    [Error.stackTraceLimit, Error.prepareStackTrace] = [200, this.format];
    const stack = String(new Error().stack);
    [Error.stackTraceLimit, Error.prepareStackTrace] = [stackTraceLimit, prepareStackTrace];
    return this.forReport(stack);
  }

  /** The file whose code has called the simulated API. A library that processes share has a URL. */
  callingFile(): string {
    const { stackTraceLimit, prepareStackTrace } = Error;
    [Error.stackTraceLimit, Error.prepareStackTrace] = [200, (_error, frames) => frames];
    const frames = new Error().stack as unknown as readonly NodeJS.CallSite[] | string;
    [Error.stackTraceLimit, Error.prepareStackTrace] = [stackTraceLimit, prepareStackTrace];
    const files = typeof frames === 'string' ? [] : frames.map((frame) => frame.getFileName() ?? '');
    return files.find((file) => file !== '' && !file.startsWith('node:') && !SIMULATED_API.test(file)) ?? '';
  }

  /** Gives the stack traces in a text their real paths and original lines, for a report. */
  forReport(text: string): string {
    return mapStack(text.replace(RELATIVE_FILE, (path) => this.realPaths.get(path) ?? resolve(this.project, path)));
  }

  /** Makes room for the frames that only an observed run has, so that they do not push others out of a stack trace. */
  addHiddenFrames(count: number): void {
    this.hiddenFrames += count;
    Error.stackTraceLimit += count;
  }

  hideTimeouts(): void {
    if (!this.hidesTimeouts) this.addHiddenFrames(TIMEOUT_FRAMES);
    this.hidesTimeouts = true;
  }

  private withoutHidden(frames: readonly NodeJS.CallSite[]): readonly NodeJS.CallSite[] {
    if (this.hiddenFrames === 0) return frames;
    // The frame below the script is in `node:vm`.
    const isScript = (index: number): boolean => frames[index]?.getFileName() === TIMEOUT_SCRIPT;
    return frames
      .filter(
        (frame, index) => !HIDDEN_FILE.test(frame.getFileName() ?? '') && !isScript(index) && !isScript(index - 1),
      )
      .slice(0, Error.stackTraceLimit - this.hiddenFrames);
  }

  private describe(frame: { toString(): string }, file: string): string {
    return this.process.thread?.hasOwnPromiseQueue === true ? withAwaitsRestored(String(frame), file) : String(frame);
  }

  private shorten(file: string): string {
    if (!/^(\/|[A-Za-z]:)/.test(file)) return file;
    // Where a package is installed depends on the package manager.
    const inPackage = file.lastIndexOf(`${sep}node_modules${sep}`);
    const path = (inPackage === -1 ? relative(this.project, file) : file.slice(inPackage + 1)).replaceAll(sep, '/');
    const short = path.startsWith('../') ? path : `./${path}`;
    this.realPaths.set(short, file);
    return short;
  }
}

/** Node puts the code of its own errors after their name. */
function titleOf(error: Error & { code?: unknown }): string {
  const symbols = [error, (Object.getPrototypeOf(error) as object | null) ?? {}].flatMap(Object.getOwnPropertySymbols);
  const isFromNode = symbols.some(({ description }) => description === 'kIsNodeError');
  return isFromNode ? `${error.name} [${String(error.code)}]: ${error.message}` : Error.prototype.toString.call(error);
}
