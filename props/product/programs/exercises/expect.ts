// The helpers that all exercises share. An exercise is a script that uses one feature of a scheduler. An expectation
// that fails does not throw: it reports `exercise-failed`, which violates the property `exercises-pass`.
import { setTimeout as sleep } from 'node:timers/promises';
import { inspect } from 'node:util';
import { TaskFailed, type Run, type Scheduler, type Task, type TaskOptions } from '../../../../tasks/index.js';
import { itemAt } from '../../../required.js';
import { report } from '../../application/observations.js';
import { describe } from '../../application/values.js';

/** A scheduler without faults acts within this time. */
export const REACTION_MS = 450;
/** A timer of the scheduler can start a little before or after the event that a handler sees. */
const EARLY_MS = 100;
const POLL_MS = 100;
const POLLS_MAX = 40;

/** The input with which a run of `recordingTask` keeps running until its gate is opened. */
export const HOLD = 'hold';
/** Options for a task that is not retried. */
export const ONCE = { retry: { maxAttempts: 1 } };
/** A schedule that is too rare to tick during an exercise. */
export const LEAP_DAY = { cron: '0 0 29 2 *' };

/** Compares by content and type. `subject` names the value in the report. */
export function expect(subject: string, actual: unknown, expected: unknown): void {
  if (describe(actual) === describe(expected)) return;
  const [got, wanted] = [actual, expected].map((value) => inspect(value, { breakLength: Infinity, compact: true }));
  report({ type: 'exercise-failed', message: `${subject}: got ${got}, expected ${wanted}` });
}

/** The duration may be up to `lateMs` longer than expected, and `EARLY_MS` shorter. */
export function expectMs(subject: string, actualMs: number, expectedMs: number, lateMs = REACTION_MS): void {
  const isClose = actualMs >= expectedMs - EARLY_MS && actualMs <= expectedMs + lateMs;
  if (!isClose) expect(`${subject}, in ms`, Math.round(actualMs), expectedMs);
}

/** Checks the gaps between consecutive times. For example, the times 0, 500 and 1,500 have the gaps 500 and 1,000. */
export function expectGaps(subject: string, timesMs: readonly number[], gapsMs: readonly number[]): void {
  if (timesMs.length !== gapsMs.length + 1)
    return expect(`the number of ${subject}`, timesMs.length, gapsMs.length + 1);
  gapsMs.forEach((gapMs, index) =>
    expectMs(`gap ${index + 1} between ${subject}`, itemAt(timesMs, index + 1) - itemAt(timesMs, index), gapMs),
  );
}

export function expectMention(subject: string, text: string | undefined, name: string): void {
  if (!text?.includes(name)) expect(subject, text, `… ${name} …`);
}

/** Polls for up to four seconds, until `read` returns the expected value. */
export async function expectSoon(subject: string, read: () => unknown, expected: unknown): Promise<void> {
  for (let polls = 0; polls < POLLS_MAX; polls++) {
    if (describe(await read()) === describe(expected)) return;
    await sleep(POLL_MS);
  }
  expect(subject, await read(), expected);
}

/** Resolves with a call's value, or with the name of its error. For a run that did not succeed, that is its state. */
export function outcomeOf<T>(call: Promise<T>): Promise<T | string> {
  return call.catch((error: Error) => (error instanceof TaskFailed ? error.state : error.name));
}

export function resultsOf(runs: readonly Run<unknown>[]): Promise<unknown[]> {
  return Promise.all(runs.map((run) => outcomeOf(run.result())));
}

/** Waits for the runs. Unlike `resultsOf`, it rejects if one of them does not succeed. */
export async function allSucceed(runs: readonly Run<unknown>[]): Promise<void> {
  await Promise.all(runs.map((run) => run.result()));
}

/** The numbers from 0 to `count - 1`. */
export function upTo(count: number): number[] {
  return Array.from({ length: count }, (_, index) => index);
}

export function untilAborted(signal: AbortSignal): Promise<never> {
  return new Promise((_, reject) => signal.addEventListener('abort', () => reject(signal.reason)));
}

export function fail(message = 'unlucky'): never {
  throw new Error(message);
}

/** Throws in the first try, and returns true in any later one. */
export function failFirst(tryNumber: number): true {
  return tryNumber > 1 ? true : fail();
}

/** Lets one part of an exercise wait until another has called `open`. */
export class Gate {
  open: () => void = () => undefined;
  readonly opened = new Promise<void>((resolve) => (this.open = resolve));
}

interface RecordingTask {
  readonly task: Task<string | number, string | number>;
  /** `peak` is the highest number of attempts that were running at one time. */
  readonly seen: { inputs: unknown[]; startsMs: number[]; running: number; peak: number };
  readonly gate: Gate;
  /** Waits until exactly this many attempts have started. */
  readonly started: (count: number) => Promise<void>;
}

/** Registers a task that returns its input and records its starts. A run takes `workMs`, unless its input is `HOLD`. */
export function recordingTask(
  scheduler: Scheduler,
  name: string,
  options: TaskOptions = {},
  workMs = 0,
): RecordingTask {
  const seen: RecordingTask['seen'] = { inputs: [], startsMs: [], running: 0, peak: 0 };
  const gate = new Gate();
  const task = scheduler.handle(
    name,
    async (input: string | number, { signal }) => {
      seen.inputs.push(input);
      seen.startsMs.push(performance.now());
      seen.running++;
      seen.peak = Math.max(seen.peak, seen.running);
      await Promise.race([input === HOLD ? gate.opened : sleep(workMs), untilAborted(signal)]).finally(
        () => seen.running--,
      );
      return input;
    },
    options,
  );
  const started = (count: number): Promise<void> =>
    expectSoon(`the starts of ${name}`, () => seen.inputs.length, count);
  return { task, seen, gate, started };
}
