/*
 * An application that uses one of the compared queues as a producer, a worker or both. It executes the commands of its
 * parent process. It counts tasks itself, so that measuring adds no message per task.
 */
import { setTimeout as wait } from 'node:timers/promises';
import { nowMs } from './clock.js';
import { openDurable, STEPS_PER_RUN, type RunFunction } from './durable-libraries.js';
import { importLibrary, type Input, type Queue, type Role } from './libraries.js';
import { randomUUID } from 'node:crypto';
import { orderItems } from './order-items.js';

const UNTIMED: Input = { submittedMs: 0 };

let queue: Queue;
let started = 0;
let lastStartMs = 0;
const latenciesMs: number[] = [];

function handle({ submittedMs }: Input): void {
  started++;
  lastStartMs = nowMs();
  if (submittedMs > 0) latenciesMs.push(lastStartMs - submittedMs);
}

let runFunction: RunFunction;
let lastStepMs = 0;
let isTimingSteps = false;

function step(index: number): number {
  if (!isTimingSteps) return index;
  const stepMs = nowMs();
  if (index > 0) latenciesMs.push(stepMs - lastStepMs);
  lastStepMs = stepMs;
  return index;
}

const commands = {
  async open(role: Role): Promise<{ readonly fromMs: number; readonly importMs: number }> {
    const fromMs = nowMs();
    const open = await importLibrary(role);
    const importMs = nowMs() - fromMs;
    queue = await open(handle);
    return { fromMs, importMs };
  },

  /** Submits `count` tasks, `perCall` in each call, with `inFlight` concurrent calls. */
  async submit({ count, perCall, inFlight, inputBytes, style }: Load): Promise<void> {
    const input = inputBytes === undefined ? UNTIMED : { ...UNTIMED, items: orderItems(inputBytes) };
    const submitOne = (): Promise<unknown> =>
      style === 'awaited'
        ? queue.call!(input)
        : queue.submit(input, style === 'keyed' ? { key: randomUUID() } : undefined);
    let left = count;
    const submitWhileAnyLeft = async (): Promise<void> => {
      while (left > 0) {
        const size = Math.min(left, perCall);
        left -= size;
        await (perCall === 1 ? submitOne() : queue.submitMany(Array<Input>(size).fill(input)));
      }
    };
    await Promise.all(Array.from({ length: inFlight }, submitWhileAnyLeft));
  },

  /** Submits on a fixed timetable, whether or not the queue keeps up. */
  async submitSteadily({ count, perSecond, inputBytes }: SteadyLoad): Promise<void> {
    const payload = inputBytes !== undefined && { items: orderItems(inputBytes) };
    const fromMs = nowMs();
    const submissions: Promise<unknown>[] = [];
    while (submissions.length < count) {
      const earlyMs = fromMs + (1000 * submissions.length) / perSecond - nowMs();
      if (earlyMs > 0) await wait(earlyMs);
      submissions.push(queue.submit({ submittedMs: nowMs(), ...payload }));
    }
    await Promise.all(submissions);
  },

  async openDurable(role: Role): Promise<void> {
    runFunction = await openDurable(role, step);
  },

  /** Keeps `inFlight` runs going for `forMs`, and resolves to the number of their steps. Times the steps of a lone run. */
  async runFunctions({ inFlight, forMs }: { readonly inFlight: number; readonly forMs: number }): Promise<number> {
    const untilMs = nowMs() + forMs;
    let runs = 0;
    isTimingSteps = inFlight === 1;
    const runUntilDeadline = async (): Promise<void> => {
      do {
        await runFunction();
        runs++;
      } while (nowMs() < untilMs);
    };
    await Promise.all(Array.from({ length: inFlight }, runUntilDeadline));
    return runs * STEPS_PER_RUN;
  },

  progress: (): { readonly started: number; readonly lastStartMs: number } => ({ started, lastStartMs }),
  residentBytes: (): number => process.memoryUsage.rss(),
  takeLatenciesMs: (): readonly number[] => latenciesMs.splice(0),
};

export interface Load {
  readonly count: number;
  readonly perCall: number;
  readonly inputBytes?: number;
  /** `keyed`: each task has a random dedupe key. `awaited`: each caller waits for the result. */
  readonly style?: 'keyed' | 'awaited';
  readonly inFlight: number;
}

export type SteadyLoad = Pick<Load, 'count' | 'inputBytes'> & { readonly perSecond: number };

export type Commands = typeof commands;

// A failed command is an unhandled rejection. The process then exits, and the parent reports its output.
process.on('message', ([name, argument]: [keyof Commands, never]) => {
  void Promise.resolve(commands[name](argument)).then((result) => process.send?.([result]));
});
// Exit through `process.exit`, so that `--cpu-prof` writes its profile.
process.on('SIGINT', () => process.exit());
process.on('disconnect', () => process.exit());
