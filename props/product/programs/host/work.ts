// The body of every generated handler, step and compensation.
import { randomBytes } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import {
  PermanentFailure,
  RetryLater,
  Snooze,
  type HandlerContext,
  type RunningStepContext,
} from '../../../../tasks/index.js';
import { itemAt } from '../../../required.js';
import { LONG_WORK_MS, POSTPONE_MS, taskOf, type Program, type Work } from '../../application/application.js';
import { compare, report } from '../../application/observations.js';
import { valueOf } from '../../application/values.js';
import { application } from '../environment.js';
import { writeEffect } from './database.js';
import { readState } from './state.js';
import { copyOf, isUndo, rootOf } from '../../application/path.js';

export interface Input {
  readonly path: string;
  /**
   * All ticks of a schedule have the same input. If this is true, the tick's time is added to the path to tell them
   * apart.
   */
  readonly isScheduled?: boolean;
  /** The `Program` as JSON, because it is nested more deeply than an input may be. */
  readonly program: string;
  /** A value that follows from the program and the path, so that the handler can check that it arrived intact. */
  readonly value: unknown;
  /** The results of the statements before `continueAsNew`. */
  readonly earlier?: readonly string[];
  /** Random values that the task's schema has added. They must not change when a durable function is replayed. */
  readonly generated?: unknown;
}

/** The run that a piece of work belongs to. */
export interface Owner {
  readonly path: string;
  readonly program: Program;
}

type Context = RunningStepContext & { readonly checkpoint?: unknown };

class Rejection extends Error {
  readonly code = 'E_REJECTED';

  constructor(readonly path: string) {
    super(`"${path}" was 100% refused`);
  }
}

export function inputOf(program: Program, path: string): Input {
  return { path, program: JSON.stringify(program), value: valueOf(program.input, path) };
}

/** Checks that an input has arrived intact, and returns its run. */
export function readInput(input: Input, dueAt: Date | undefined): Owner {
  const program = JSON.parse(input.program) as Program;
  compare(`the input of ${input.path}`, input.value, valueOf(program.input, input.path));
  if (!input.isScheduled) return { program, path: input.path };
  compare(`the milliseconds of dueAt in ${input.path}`, dueAt?.getMilliseconds(), 0);
  return { program, path: copyOf(input.path, Number(dueAt)) };
}

/** The handler of every generated plain, batched and threaded task. It performs the program's only piece of work. */
export function handle(input: Input, context: HandlerContext): Promise<unknown> {
  const owner = readInput(input, context.dueAt);
  const path = context.shard === undefined ? owner.path : `${owner.path}/${context.shard.index}`;
  // A checkpoint is the progress that an earlier attempt reported. It is always this Set, which plain JSON would lose.
  if (context.checkpoint !== undefined) compare(`the checkpoint of ${path}`, context.checkpoint, new Set([path]));
  return perform(owner, path, itemAt(owner.program.work, 0), context as Context);
}

let lastUndoMs = -Infinity;

export function hasCompensatedWithin(ms: number): boolean {
  return performance.now() - lastUndoMs < ms;
}

/** Does and reports one piece of work: it logs, sleeps, misbehaves as drawn, has its effect and sleeps again. */
export async function perform(
  owner: Owner,
  path: string,
  work: Work,
  context: Context,
  hasUndo = false,
): Promise<unknown> {
  const { idempotencyKey: key, fencingToken: token, attempt, signal, log } = context;
  const { lines, lineLength, ms } = work;
  const id = randomBytes(4).toString('hex');
  report({
    type: 'work-started',
    id,
    run: owner.path,
    task: owner.program.task,
    path,
    key,
    token,
    attempt,
    lines,
    lineLength,
    hasUndo,
    behaviour: work.behaviour,
  });
  // This lets the simulator inject a fault during a compensation.
  if (isUndo(path)) {
    lastUndoMs = performance.now();
    report({ type: 'undo-started' });
  }
  // `Calls.logs` parses these lines. The `я` tests characters of more than one byte.
  for (let line = 0; line < lines; line++)
    log[line % 2 === 0 ? 'info' : 'warn']('%s', `${id} ${line} я`.padEnd(lineLength, '.'));
  try {
    if (ms > 0) await sleep(ms / 2, undefined, { signal });
    if (ms === LONG_WORK_MS) context.progress(new Set([path]));
    if (work.behaviour === 'broken' && !isRepaired(owner, path)) throw new PermanentFailure('broken');
    // Some behaviours apply only to the first attempt that runs. An attempt that never reached a worker uses up a
    // number, but does not count against `maxAttempts`. So with `maxAttempts: 1`, the only attempt can have any number.
    const isFirst = attempt === 1 || taskOf(application, owner.program).options.retry?.maxAttempts === 1;
    await misbehave(path, work, isFirst, context);
    if (application.hasDatabase) await writeEffect({ path, key, token });
    report({ type: 'effect', path, key, token });
    if (work.behaviour === 'lingers') await sleep(3_600_000, undefined, { signal });
    if (ms > 0) await sleep(ms / 2, undefined, { signal });
    if (ms === LONG_WORK_MS) log.info('done');
    report({ type: 'work-ended', id, outcome: signal.aborted ? 'aborted' : 'returned' });
    return valueOf(work.result, path);
  } catch (error) {
    const outcome = error instanceof RetryLater || error instanceof Snooze ? 'postponed' : 'threw';
    report({ type: 'work-ended', id, outcome: signal.aborted ? 'aborted' : outcome });
    throw error;
  }
}

function isRepaired({ program }: Owner, path: string): boolean {
  return (readState().repairs[rootOf(path)] ?? 0) >= program.repairs;
}

/** Throws or hangs as the work's behaviour says, before the effect. Returns if this attempt may go on. */
async function misbehave(
  path: string,
  { behaviour }: Work,
  isFirst: boolean,
  { signal, checkpoint, progress }: Context,
): Promise<void> {
  if (behaviour === 'rejects') throw new Rejection(path);

  if (behaviour === 'flaky' || behaviour === 'snoozes') progress(new Set([path]));
  if (behaviour === 'snoozes' && checkpoint === undefined) throw new Snooze({ ms: POSTPONE_MS });
  if (behaviour === 'throws' || (behaviour === 'flaky' && isFirst)) throw new Error('unlucky', { cause: path });
  if (behaviour === 'postpones' && isFirst) throw new RetryLater('busy', POSTPONE_MS);
  if (behaviour === 'hangs' && isFirst) await sleep(3_600_000, undefined, { signal });
}
