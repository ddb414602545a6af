import { writeAtomically } from '../../sim/artifact/atomic-write.js';
import { EXIT } from '../../terminal/exit-code.js';
import { processOutput, type Output } from '../../terminal/output.js';
import { isStdout, writeDocumentToStdout } from '../../terminal/standard-output.js';
import { describeWriteError } from '../user-error.js';
import { checkOutputFile } from './output-path.js';

/**
 * Writes a command's output files. Results are printed first, so a write error such as a full disk cannot hide them. A
 * write error changes the exit code only if the command would otherwise succeed.
 */
export class OutputFiles {
  /** The write errors so far. Each is printed once. */
  private readonly writeErrors = new Set<string>();

  constructor(private readonly output: Output) {}

  /**
   * Writes a file and returns false if that failed.
   * @param file The path as the user gave it. If undefined, nothing is written.
   */
  write(file: string | undefined, text: string | (() => string)): boolean {
    if (file === undefined) return true;
    const content = typeof text === 'string' ? text : text();
    const written = this.attempt(file, () => {
      if (isStdout(file)) writeDocumentToStdout(content);
      else writeAtomically(file, content);
      return true;
    });
    return written === true;
  }

  /** Returns the result of `write`. If it throws, prints the error and returns undefined. */
  attempt<T>(file: string, write: () => T): T | undefined {
    try {
      return write();
    } catch (error) {
      this.reportWriteError(file, error);
      return undefined;
    }
  }

  reportWriteError(file: string, error: unknown): void {
    const problem = describeWriteError(error, file);
    if (!this.writeErrors.has(problem)) this.output.note(this.output.colours.red(`not written: ${problem}`));
    this.writeErrors.add(problem);
  }

  /** Returns `code`, unless it indicates success and a file could not be written. */
  exitCode(code: number): number {
    return code === EXIT.fine && this.writeErrors.size > 0 ? EXIT.wrongUse : code;
  }
}

/**
 * Prepares a command's output, as in `openOutputs({ '--json': flags.json })`. Call it before doing the work.
 * @throws UsageError if a file cannot be written.
 */
export function openOutputs(fileByOption: Readonly<Record<string, string | undefined>>): {
  readonly output: Output;
  readonly files: OutputFiles;
} {
  for (const [option, file] of Object.entries(fileByOption)) checkOutputFile(option, file);
  const output = processOutput(...Object.values(fileByOption));
  return { output, files: new OutputFiles(output) };
}
