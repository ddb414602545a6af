import type { Observation, ObservedRecord } from '../../../runtime/actor/observation.js';
import { partsToTry } from '../../minimise/delta-debugging.js';
import { Judge } from '../../properties/judge.js';
import type { EndOfRun, Monitor, Violation } from '../../properties/property.js';
import type { CulpritWithOperations, RelatedOperation } from '../../properties/related-operations.js';
import { protocolProperty } from '../../protocol-checks/automatic.js';
import type { RunResult } from '../../run.js';
import type { Scenario } from '../../scenario.js';
import { traceEndReads, type ActorReads } from '../state/end-reads.js';

/** The inputs that made a property fail. */
export interface Evidence {
  /** A small set of observations that makes the property fail with the same message. Empty if none was found. */
  readonly needed: ReadonlySet<Observation>;
  /**
   * The parts of the actors' final states that the property read. Empty if the property failed before the end of the
   * run.
   */
  readonly read: readonly ActorReads[];
  /** For a violation of linearizability, the failing operation and the operations that contradict it. */
  readonly operations: readonly RelatedOperation[];
}

export const NO_EVIDENCE: Evidence = Object.freeze({ needed: new Set<Observation>(), read: [], operations: [] });

const TRIALS_MAX = 500;
/** The maximum total number of observations that are fed to the property during the search. */
const REPLAYED_MAX = 500_000;
const NEEDED_MAX = 40;

/**
 * Finds the inputs that made a property fail. The relevant observations are found by delta debugging, and the relevant
 * final state by recording what the property reads. Only the property is rerun, not the simulation.
 * @param endOfRun Undefined if the run stopped early.
 */
export function findEvidence(
  { properties }: Scenario,
  result: RunResult,
  violation: Violation,
  endOfRun: EndOfRun | undefined,
): Evidence {
  const { kind, property, message, step, foundAtEnd } = violation;
  const monitor = kind === 'crash' ? undefined : (properties[kind]?.[property] ?? protocolProperty(property));
  if (monitor === undefined) return NO_EVIDENCE;
  const records = (result.trace ?? []).flatMap((one) => (one.kind === 'observation' ? [one.record] : []));
  const end = foundAtEnd === undefined ? undefined : endOfRun;
  let latest: Monitor | undefined;
  const remembering: typeof monitor = (setup, shared) => (latest = monitor(setup, shared));
  const failsWith = (kept: readonly ObservedRecord[], given = end): boolean => {
    const checker = new Judge({ properties: { always: { [property]: remembering } } }, result.setup);
    for (const record of kept) checker.observe(record);
    if (given !== undefined) checker.end(given, step);
    // Compare only the start of the message. For a run that stalled, the simulator appends "; stalled: …" to the
    // property's own text.
    return checker.violations.some((one) => one.step === step && `${message};`.startsWith(`${one.message};`));
  };
  const read = end === undefined ? [] : traceEndReads(end, (traced) => failsWith(records, traced));
  const fails = failsWith(records);
  const culprit: CulpritWithOperations | undefined =
    fails && foundAtEnd === 'culprit' ? latest?.culprit?.() : undefined;
  const needed = fails ? fewest(records, failsWith) : [];
  return {
    needed: new Set(needed.length > NEEDED_MAX ? [] : needed.map(({ observation }) => observation)),
    read,
    operations: culprit?.operations ?? [],
  };
}

function fewest<T>(items: readonly T[], failsWith: (kept: readonly T[]) => boolean): readonly T[] {
  const search = partsToTry(items);
  let best = items;
  let trial = search.next();
  for (let trials = 0, replayed = 0; trial.done !== true && trials < TRIALS_MAX && replayed < REPLAYED_MAX; trials++) {
    const fails = failsWith(trial.value);
    if (fails) best = trial.value;
    replayed += trial.value.length;
    trial = search.next(fails);
  }
  return best;
}
