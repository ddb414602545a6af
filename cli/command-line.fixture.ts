import { Console } from 'node:console';
import { fileURLToPath } from 'node:url';
// These modules keep the working directory in which they were loaded, which must not be a test's temporary folder.
import 'esbuild';
import '../sim/process/modules/source-places.js';
import { runCommandLine } from './command-line.js';

/** A command's exit code and output. */
export interface EndedCommand {
  readonly code: number;
  readonly stdout: string;
  readonly stderr: string;
}

/** The property under which `reserveStdout` saves the original `stdout.write`. */
const RESERVED = Symbol.for('orrery.stdout.write');

/**
 * Runs `orrery` with these arguments in the current process, with `folder` as the working directory. This is much
 * faster than spawning a process and loading the simulator again. Do not run two commands concurrently.
 */
export async function runHere(folder: string, ...args: readonly string[]): Promise<EndedCommand> {
  const { stdout, stderr, argv } = process;
  const [ownConsole, ownFolder, ownWrites] = [console, process.cwd(), [stdout.write, stderr.write] as const];
  const printed = { stdout: '', stderr: '' };
  stdout.write = writeTo((text) => (printed.stdout += text));
  stderr.write = writeTo((text) => (printed.stderr += text));
  globalThis.console = new Console({ stdout, stderr });
  process.argv = [process.execPath, fileURLToPath(new URL('./main.js', import.meta.url)), ...args];
  process.exitCode = undefined;
  process.chdir(folder);
  try {
    await runCommandLine(args);
    return { code: Number(process.exitCode ?? 0), ...printed };
  } finally {
    process.chdir(ownFolder);
    process.exitCode = undefined;
    process.argv = argv;
    globalThis.console = ownConsole;
    [stdout.write, stderr.write] = ownWrites;
    Reflect.deleteProperty(stdout, RESERVED);
  }
}

function writeTo(take: (text: string) => void): typeof process.stdout.write {
  return (chunk: string | Uint8Array, ...rest: readonly unknown[]): boolean => {
    take(typeof chunk === 'string' ? chunk : Buffer.from(chunk).toString());
    const written = rest.at(-1);
    if (typeof written === 'function') process.nextTick(written as () => void);
    return true;
  };
}
