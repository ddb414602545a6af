import type { AnyAddress, NodeId } from '../../runtime/address.js';
import type { Observation, ObservedRecord } from '../../runtime/observation.js';
import { partsToTry } from '../minimise/delta-debugging.js';
import { Judge } from '../properties/judge.js';
import type { EndOfRun, Violation } from '../properties/property.js';
import type { RunResult } from '../run.js';
import type { Scenario } from '../scenario.js';

/** What a property went by when it failed. */
export interface Evidence {
  /** Told of these observations alone, the property fails in the same words. Empty where no such few were found. */
  readonly needed: ReadonlySet<Observation>;
}

export const NO_EVIDENCE: Evidence = Object.freeze({ needed: new Set<Observation>() });

const TRIALS_MAX = 500;
/** Observations that the property is told of in all trials together. */
const TOLD_MAX = 500_000;
const NEEDED_MAX = 40;

export function isJudgedAtEnd({ kind, atMs }: Violation, { simulatedMs }: RunResult): boolean {
  return kind === 'eventually' || (kind === 'always' && atMs >= simulatedMs);
}

/**
 * Finds the observations that a violation rests on, by delta debugging. Only the property is run again, so this costs no simulation.
 * @param states of the actors at the end of the run.
 */
export function findEvidence(
  { properties }: Scenario,
  result: RunResult,
  violation: Violation,
  states: ReadonlyMap<AnyAddress, unknown>,
): Evidence {
  const { kind, property, message, step } = violation;
  const monitor = kind === 'crash' ? undefined : properties[kind]?.[property];
  if (monitor === undefined) return NO_EVIDENCE;
  const records = (result.trace ?? []).flatMap((one) => (one.kind === 'observation' ? [one.record] : []));
  const end = isJudgedAtEnd(violation, result) ? endOf(result, records, states) : undefined;
  const failsWith = (kept: readonly ObservedRecord[]): boolean => {
    const judge = new Judge({ properties: { always: { [property]: monitor } } }, result.setup);
    for (const record of kept) judge.observe(record);
    if (end !== undefined) judge.end(end, step);
    // The simulator may add to the message what the nodes wait for.
    return judge.violations.some((one) => one.step === step && `${message};`.startsWith(`${one.message};`));
  };
  const needed = failsWith(records) ? fewest(records, failsWith) : [];
  return needed.length > NEEDED_MAX ? NO_EVIDENCE : { needed: new Set(needed.map(({ observation }) => observation)) };
}

function fewest<T>(items: readonly T[], failsWith: (kept: readonly T[]) => boolean): readonly T[] {
  const search = partsToTry(items);
  let best = items;
  let trial = search.next();
  for (let trials = 0, told = 0; trial.done !== true && trials < TRIALS_MAX && told < TOLD_MAX; trials++) {
    const fails = failsWith(trial.value);
    if (fails) best = trial.value;
    told += trial.value.length;
    trial = search.next(fails);
  }
  return best;
}

/** A result does not say which nodes were healed, so all that are up count. If that is wrong, the property says something else. */
function endOf(
  { setup, simulatedMs, faults }: RunResult,
  records: readonly ObservedRecord[],
  states: ReadonlyMap<AnyAddress, unknown>,
): EndOfRun {
  const nodes = setup.nodes.map(({ id }) => id);
  const down = new Set<NodeId>();
  for (const { node, observation } of records) {
    if (observation.type === 'node-started') down.delete(node);
    if (observation.type === 'node-crashed' || observation.type === 'node-halted') down.add(node);
  }
  const core = nodes.filter((node) => !down.has(node));
  const state = (node: NodeId, path: string): unknown => (down.has(node) ? undefined : states.get(`${node}/${path}`));
  const ofAll = (path: string): unknown[] => core.map((node) => state(node, path)).filter((one) => one !== undefined);
  return { setup, simulatedMs, faults, nodes, core, state, states: ofAll };
}
