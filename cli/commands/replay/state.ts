import { inspect } from 'node:util';
import { changesBetween, stateAtStep, type ActorStateAtStep } from '../../../sim/explanation/index.js';
import type { PlacedRun } from '../../../sim/placement/placed-run.js';
import { PROCESS_ACTOR } from '../../../sim/process-nodes.js';
import type { RunResult } from '../../../sim/run.js';
import type { RunSpec } from '../../../sim/scenario.js';
import { formatMs } from '../../../sim/trace/trace-lines.js';
import type { Output } from '../../../terminal/output.js';
import { UsageError } from '../../../terminal/usage-error.js';
import type { ReplayFlags } from './flags.js';

const ADDRESS = /^[^/]+\/.+$/;
/** When a state is printed, arrays and strings are truncated to this length. */
const ITEMS_MAX = 1000;
const WIDTH = 120;

/**
 * Prints an actor's state after a given step. With `--diff`, prints only how the actor's most recent message changed
 * the state.
 */
export function reportState(
  output: Output,
  placed: PlacedRun,
  spec: RunSpec,
  result: RunResult,
  actor: string,
  { at = lastStepOf(result), diff }: Pick<ReplayFlags, 'at' | 'diff'>,
): void {
  if (!ADDRESS.test(actor)) throw new UsageError(`--state ${actor}: expected an actor address, such as n1/counter`);
  const { setup, plan } = result;
  const snapshot = stateAtStep(placed.scenario, result, actor, at, (options) => {
    placed.runHere({ ...spec, setup, plan }, options);
  });
  if (snapshot === undefined) throw new UsageError(`--at ${at}: the run has no such step`);
  if (!isSnapshot(snapshot)) {
    const others =
      snapshot.length === 0
        ? 'No other actor on that node had one either.'
        : `Actors on that node: ${snapshot.join(', ')}`;
    throw new UsageError(`--state ${actor}: no such actor had a turn up to ${at}. ${others}`);
  }
  if (actor.endsWith(`/${PROCESS_ACTOR}`) && snapshot.after === null) {
    throw new UsageError(
      `--state ${actor}: a process keeps its state in its own variables, which are not recorded; use "orrery explain" to see the values that its lines assigned, or --break to pause in it`,
    );
  }
  const { step, atUs, handled, before, after, isLost } = snapshot;
  output.print(output.colours.bold(`${actor} after step ${step}, ${formatMs(atUs)} ms: ${handled}`));
  if (isLost) output.note(`the actor's node went down between that step and ${at}`);
  if (diff === undefined) return output.print(written(after));
  printChanges(output, before, after);
}

export function printChanges(output: Output, before: unknown, after: unknown): void {
  const changes = changesBetween(before, after);
  for (const change of changes) {
    output.print(
      `${change.path}: ${output.colours.red(part(change.before))} -> ${output.colours.green(part(change.after))}`,
    );
  }
  if (changes.length === 0) output.print('this step did not change the state');
}

function isSnapshot(snapshot: ActorStateAtStep | readonly string[]): snapshot is ActorStateAtStep {
  return !Array.isArray(snapshot);
}

function lastStepOf({ violations, trace = [] }: RunResult): string {
  const last = trace.findLast((record) => record.kind === 'step');
  return violations[0]?.step ?? (last === undefined ? '' : `${last.node}:${last.step}`);
}

function part(value: unknown): string {
  return value === undefined ? 'nothing' : written(value, Infinity);
}

export function written(value: unknown, breakLength = WIDTH): string {
  return inspect(value, { depth: null, breakLength, maxArrayLength: ITEMS_MAX, maxStringLength: ITEMS_MAX });
}
