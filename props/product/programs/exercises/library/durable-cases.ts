// Runs exercises that are written as tables. A case is a durable function whose steps call a `Ledger`, and the rounds
// in which it is run and retried.
import type { DurableContext, Scheduler, Task } from '../../../../../tasks/index.js';
import { Ledger, type Keyed, type Round } from './ledger.js';

/** The helpers that the durable function of a case can use. */
export interface Script {
  readonly run: DurableContext;
  readonly ledger: Ledger;
  /** Runs a step that calls the ledger. */
  readonly step: (call: string, name?: string) => Promise<void>;
  /** Like `step`, but the step has a compensation. */
  readonly book: (call: string) => Promise<void>;
  /** Returns the options that give a step or child a compensation. */
  readonly undoing: (call: string) => { undo: (result: unknown, context: Keyed) => void };
}

export interface DurableCase {
  /** The durable function. Its last parameter is the task that runs `child` below. */
  readonly main: (script: Script, input: unknown, child: Task<unknown, unknown>) => Promise<unknown>;
  /** Default: a handler that calls the ledger with its input. */
  readonly child?: (script: Script, input: unknown) => Promise<unknown>;
  /** The name of a signal that comes with the submission. */
  readonly signal?: string;
  readonly rounds: readonly Round[];
}

export function scriptOf(run: DurableContext, ledger: Ledger): Script {
  const undoing: Script['undoing'] = (call) => ({ undo: (result, context) => ledger.undo(call, result, context) });
  const step = async (call: string, name = call, options = {}): Promise<void> =>
    ledger.expectResult(call, await run.step(name, (context) => ledger.call(call, context), options));
  return { run, ledger, step, undoing, book: (call) => step(call, call, undoing(call)) };
}

/** Returns an exercise that runs the cases concurrently. */
export function durableCases(cases: Record<string, DurableCase>): (scheduler: Scheduler) => Promise<void> {
  return async (scheduler) => {
    const plays = Object.entries(cases).map(([name, { main, child, signal, rounds }]) => {
      const ledger = new Ledger(name);
      const childTask = child
        ? scheduler.durable(`${name}-child`, (input: unknown, run) => child(scriptOf(run, ledger), input))
        : scheduler.handle(`${name}-child`, (input: unknown, context) => ledger.call(String(input), context));
      const task = scheduler.durable(name, (input: unknown, run) => main(scriptOf(run, ledger), input, childTask));
      return ledger.play(
        () => (signal ? task.submitWithSignal(null, { name: signal, payload: 1n }, { key: 'one' }) : task.submit(null)),
        rounds,
      );
    });
    await Promise.all(plays);
  };
}
