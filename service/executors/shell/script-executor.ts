import { mkdirSync, rm, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { AttemptResult, WorkInput } from '../../../scheduler/model/index.js';
import { thrownText } from '../../process/user-code.js';
import type { Interpreters } from '../../config/executors-config.js';
import type { Beat } from '../progress.js';
import { rejectWorkPermanently, rejectWork, type Executor, type RunningWork } from '../executor.js';
import type { AttemptOutput } from '../run-logger.js';
import type { ShellExecutor } from './shell-executor.js';
import { findMissingResult } from './step-variables.js';

/** Writes a task's source code to a file and runs an interpreter on it, in the same way as a shell command. */
export class ScriptExecutor implements Executor {
  #filesWritten = 0;

  /** @param folder Holds only the files of running scripts. It is cleared before the first script runs. */
  constructor(
    private readonly interpreters: Interpreters,
    private readonly folder: string,
    private readonly shell: ShellExecutor,
  ) {}

  run(input: WorkInput, done: (result: AttemptResult) => void, beat: Beat, output?: AttemptOutput): RunningWork {
    const { executor } = input;
    if (executor.kind !== 'script') throw new TypeError(`expected a script task, got ${executor.kind}`);
    const { interpreter: name, source, args } = executor;
    const interpreter = Object.hasOwn(this.interpreters, name) ? this.interpreters[name] : undefined;
    if (interpreter === undefined) {
      const known = Object.keys(this.interpreters).join(', ');
      return rejectWork(
        `this node has no interpreter "${name}" (it has: ${known}); see executors.interpreters in its configuration`,
        done,
      );
    }
    const missing = findMissingResult(input, source);
    if (missing !== undefined) return rejectWorkPermanently(missing, done);
    let file: string;
    try {
      file = this.#write(source, interpreter.extension);
    } catch (error) {
      return rejectWork(`cannot start: ${thrownText(error)}`, done);
    }
    const work = this.shell.runProcess([...interpreter.command, file, ...args], input, done, beat, output);
    void work.stopped().then(() => rm(file, () => undefined));
    return work;
  }

  #write(source: string, extension: string): string {
    if (this.#filesWritten === 0) rmSync(this.folder, { recursive: true, force: true });
    mkdirSync(this.folder, { recursive: true, mode: 0o700 });
    const file = join(this.folder, `script${++this.#filesWritten}${extension}`);
    writeFileSync(file, source, { mode: 0o600, flag: 'wx' });
    return file;
  }
}
