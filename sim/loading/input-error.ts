import { BadInputError } from '../artifact/bad-input.js';
import { InvalidPlan } from '../faults/validate-plan.js';
import { ModuleNotUsable } from './load-scenario.js';
import { InvalidRun } from '../world/inputs/invalid-run.js';

/** Whether an error reports invalid user input. Such errors are shown without a stack trace. */
export function isInputError(error: unknown): error is Error {
  return (
    error instanceof BadInputError ||
    error instanceof InvalidRun ||
    error instanceof InvalidPlan ||
    error instanceof ModuleNotUsable ||
    error instanceof RangeError
  );
}
