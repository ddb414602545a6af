import { StringDecoder } from 'node:string_decoder';
import type { AttemptResult, CommandOptions, WorkInput } from '../../../scheduler/model/index.js';
import { traceVariables } from '../../tracing/variables.js';
import { formatFailure, rejectWork, rejectWorkPermanently, type Executor, type RunningWork } from '../executor.js';
import { failure } from '../function/function-result.js';
import type { AttemptOutput } from '../run-logger.js';
import { lineOf, ProgressLines } from './progress-lines.js';
import type { Beat } from '../progress.js';
import { ShellProcess, type ShellCommand, type ShellOutcome } from './shell-process.js';
import { findMissingResult, stepVariables, withoutNul } from './step-variables.js';
import { constants, homedir } from 'node:os';
import { resolve as resolvePath, sep } from 'node:path';

export interface ShellOptions {
  readonly directory: string;
  /** Says why a task's `cwd` may not be used. */
  validateDirectory?(directory: string): string | undefined;
  /** Environment variables for every command, in addition to the ORRERY_* variables. */
  readonly environment: Readonly<Record<string, string>>;
  readonly maxOutputBytes: number;
  readonly killGraceMs: number;
  readonly sinkUrl: string;
  /** Returns the node's Lamport clock. */
  lamport(): number;
}

/**
 * Runs a task's shell command. These environment variables identify the attempt and let the command deduplicate its
 * side effects: ORRERY_TASK, ORRERY_EXECUTION_ID, ORRERY_ATTEMPT, ORRERY_FENCING_TOKEN, ORRERY_NOMINAL_MS and
 * ORRERY_SINK_URL. ORRERY_CLOCK is the node's Lamport clock when the command starts. A workflow step also receives the
 * results of earlier steps (see `stepVariables`).
 */
export class ShellExecutor implements Executor {
  constructor(private readonly options: ShellOptions) {}

  run(input: WorkInput, done: (result: AttemptResult) => void, beat: Beat, output?: AttemptOutput): RunningWork {
    const command = input.executor.kind === 'shell' ? input.executor.command : '';
    const missing = findMissingResult(input, command);
    if (missing !== undefined) return rejectWorkPermanently(missing, done);
    const shell = optionsOf(input).shell?.trim().split(/\s+/);
    return this.runProcess(shell === undefined ? command : [...shell, '-c', command], input, done, beat, output);
  }

  /** Runs an attempt as a process: either a shell command line or a program with its arguments. */
  runProcess(
    command: ShellCommand['command'],
    input: WorkInput,
    done: (result: AttemptResult) => void,
    beat: Beat,
    output: AttemptOutput | undefined,
  ): Required<Omit<RunningWork, 'settled' | 'isUnstarted'>> {
    const { maxOutputBytes, killGraceMs } = this.options;
    const { cwd = '.', stdin } = optionsOf(input);
    const environment = this.#environment(input);
    const directory = resolvePath(
      this.options.directory,
      cwd.replace(sep, '/').replace(/^~(?=\/|$)/, () => environment.HOME ?? homedir()),
    );
    const error = cwd === '.' ? undefined : this.options.validateDirectory?.(directory);
    if (error !== undefined)
      return { ...rejectWork(`cannot start: cwd: ${error}`, done), stopped: async () => undefined };
    let refusal: string | undefined;
    const lines = new ProgressLines(beat, (reason) => {
      refusal = `ended by its worker: ${reason}`;
      shell.terminate();
    });
    const onProgress = (text: string): void => (refusal === undefined ? lines.push(text) : undefined);
    const logged = { stdout: new LoggedOutput('stdout', output), stderr: new LoggedOutput('stderr', output) };
    const onOutput: ShellCommand['onOutput'] = (stream, chunk) => logged[stream].push(chunk);
    let markEnded = (): void => undefined;
    const ended = new Promise<void>((resolve) => (markEnded = resolve));
    const shell = new ShellProcess(
      { command, directory, environment, stdin, maxOutputBytes, killGraceMs, onProgress, onOutput },
      (outcome) => {
        logged.stdout.end();
        logged.stderr.end();
        markEnded();
        // A retry resumes from the last progress line of a failed command, so accept that line even without a newline.
        // If a signal killed the command, ignore the line, because it may be cut off.
        const code = outcome.exitCode ?? 0;
        if (code !== 0 && signalOfExitCode(code) === undefined && refusal === undefined) lines.end();
        done(refusal === undefined ? resultOf(outcome, input) : failure(refusal, outcome.output));
      },
    );
    return {
      cancel: () => shell.terminate(),
      kill: () => shell.kill(),
      expire(reason) {
        shell.terminate();
        done(failure(reason, shell.output));
      },
      stopped: () => ended,
    };
  }

  #environment(input: WorkInput): Readonly<Record<string, string>> {
    return {
      ...this.options.environment,
      ...optionsOf(input).env,
      ORRERY_TASK: input.taskId,
      // Commands use this variable as their idempotency key.
      ORRERY_EXECUTION_ID: input.idempotencyKey ?? input.executionId,
      ORRERY_RUN_ID: input.executionId,
      ORRERY_ATTEMPT: String(input.attempt),
      ORRERY_FENCING_TOKEN: String(input.fencingToken),
      ORRERY_NOMINAL_MS: String(input.nominalMs),
      ORRERY_SINK_URL: this.options.sinkUrl,
      ORRERY_CLOCK: String(this.options.lamport()),
      ...(input.checkpoint === undefined ? {} : { ORRERY_CHECKPOINT: withoutNul(lineOf(input.checkpoint)) }),
      ...stepVariables(input),
      ...traceVariables(input.trace),
    };
  }
}

function optionsOf({ executor }: WorkInput): CommandOptions {
  return executor.kind === 'shell' || executor.kind === 'script' ? executor : {};
}

function resultOf(
  { exitCode, signal, startError, output, standardOutput }: ShellOutcome,
  { stepsBefore }: WorkInput,
): AttemptResult {
  if (startError !== undefined) return { ok: false, error: `cannot start: ${startError}`, mayHaveHappened: false };
  // Conditions, `forEach` lists and later steps parse a step's output, so it must not include stderr.
  if (exitCode === 0)
    return { ok: true, value: { exitCode, output: stepsBefore === undefined ? output : standardOutput } };
  const how = exitCode === null ? `ended by ${signal ?? 'a signal'}` : `exit code ${exitCode}`;
  const last = output.trimEnd().split('\n').at(-1) ?? '';
  const reason = last === '' ? how : `${how}: ${last}`;
  const reportedSignal = exitCode === null ? undefined : signalOfExitCode(exitCode);
  return {
    ok: false,
    error: formatFailure(reason, output),
    mayHaveHappened: true,
    classes: [String(exitCode ?? signal), reportedSignal ?? []].flat(),
  };
}

/** By default these signals suspend a process or are ignored, so they cannot have caused an exit. */
const NOT_FATAL = /^SIG(CHLD|CONT|STOP|TSTP|TTIN|TTOU|URG|WINCH|INFO)$/;
/** Linux's real-time signals, which Node has no names for. */
const REAL_TIME = Object.freeze({ first: 32, last: 64 });

/** Maps an exit code to a signal name, if there is one. A shell exits with 128 + N when signal N kills its command. */
export function signalOfExitCode(exitCode: number): string | undefined {
  const number = exitCode - 128;
  const [name] = Object.entries(constants.signals).find(([, known]) => known === number) ?? [];
  if (name !== undefined) return NOT_FATAL.test(name) ? undefined : name;
  const isRealTime = process.platform === 'linux' && number >= REAL_TIME.first && number <= REAL_TIME.last;
  return isRealTime ? `SIG${number}` : undefined;
}

/** Decodes one output stream of a command, and writes it to the attempt's log. */
class LoggedOutput {
  readonly #decoder = new StringDecoder('utf8');
  #isInLine = false;

  constructor(
    private readonly stream: 'stdout' | 'stderr',
    private readonly output: AttemptOutput | undefined,
  ) {}

  push(chunk: Buffer): void {
    this.#isInLine = chunk.at(-1) !== 0x0a;
    this.output?.write(this.stream, this.#decoder.write(chunk));
  }

  /** Completes the last line, if it has no newline. */
  end(): void {
    if (this.#isInLine) this.output?.write(this.stream, `${this.#decoder.end()}\n`);
  }
}
