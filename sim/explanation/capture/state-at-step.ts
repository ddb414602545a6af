import { nodeOf, type AnyAddress } from '../../../runtime/actor/address.js';
import type { StepAddress } from '../../../runtime/actor/envelope.js';
import type { RunResult, RunSettings, TraceRecord } from '../../run.js';
import type { Scenario } from '../../scenario.js';
import { timeOfUs } from '../../trace/first-difference.js';
import type { RunHooks } from '../../world/run-hooks.js';
import { StateCapture } from './state-capture.js';

export interface ActorStateAtStep {
  /** The actor's most recent step at the requested point in the run. `handled` is the input of that step. */
  readonly step: StepAddress;
  readonly atUs: number;
  readonly handled: string;
  readonly before: unknown;
  readonly after: unknown;
  /** True if the node went down between `step` and the requested point in the run. */
  readonly isLost: boolean;
}

type StepRecord = TraceRecord & { readonly kind: 'step' };

/**
 * The actor's state is recorded for this many of its last steps. One step is not enough, because no state is recorded
 * for a step in which the handler threw or no handler existed.
 */
const TURNS_SEARCHED_MAX = 100;

/**
 * Reruns a simulation up to the step `at`, and returns the state of `actor` at that moment. `at` can be a step of any
 * actor.
 * @returns Undefined if the run has no such step. If `actor` has not run yet, it returns a list of actor paths for an
 * error message. These are the actors on the same node that have run.
 */
export function stateAtStep(
  scenario: Scenario,
  { trace = [] }: RunResult,
  actor: AnyAddress,
  at: StepAddress,
  execute: (options: RunSettings & Partial<RunHooks>) => void,
): ActorStateAtStep | readonly string[] | undefined {
  const node = nodeOf(actor);
  const path = actor.slice(node.length + 1);
  const steps = trace.filter((record): record is StepRecord => record.kind === 'step');
  const moment = steps.find((record) => `${record.node}:${record.step}` === at);
  if (moment === undefined) return undefined;
  const isUntil = (record: StepRecord): boolean =>
    record.node === moment.node ? record.step <= moment.step : record.atUs <= moment.atUs;
  const ofNode = steps.filter((record) => record.node === node && isUntil(record));
  const own = ofNode.filter(({ what }) => what.startsWith(`${path}: `)).slice(-TURNS_SEARCHED_MAX);
  const capture = new StateCapture(new Set(own.map(({ step }) => `${node}:${step}`)));
  if (own.length > 0) execute({ ...capture.hooks(scenario), untilStep: at });
  const last = own.findLast(({ step }) => capture.states.get(`${node}:${step}`)?.after !== undefined);
  if (last === undefined) return [...new Set(ofNode.map(({ what }) => what.slice(0, what.indexOf(': '))))];
  const { before, after } = capture.states.get(`${node}:${last.step}`)!;
  const handled = last.what.slice(path.length + 2);
  const isLost = trace.some(
    (record) => isEndOf(node, record) && timeOfUs(record) >= last.atUs && timeOfUs(record) <= moment.atUs,
  );
  return { step: `${node}:${last.step}`, atUs: last.atUs, handled, before, after, isLost };
}

function isEndOf(node: string, record: TraceRecord): boolean {
  if (record.kind !== 'observation' || record.record.node !== node) return false;
  return ['node-crashed', 'node-halted'].includes(record.record.observation.type);
}
