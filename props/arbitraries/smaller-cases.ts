import * as fc from 'fast-check';
import type { FaultPlan, Setup } from '../../sim/index.js';
import { sublists } from './sublist.js';

/** The inputs of a run, apart from its seed. */
export interface RunCase {
  readonly setup: Setup;
  readonly plan: FaultPlan;
}

/**
 * Generates smaller versions of a failing simulation. Each version has the same nodes, but fewer faults or client
 * requests. Every fault and request has its own random number stream, so removing one does not affect the others.
 */
export function smallerCases({ setup, plan }: RunCase): fc.Arbitrary<RunCase> {
  return fc.record({ faults: sublists(plan.faults), workload: sublists(setup.workload) }).map(
    ({ faults, workload }) => ({ setup: { ...setup, workload }, plan: { ...plan, faults } }),
    (value) => {
      const { setup: smaller, plan: milder } = value as RunCase;
      return { faults: milder.faults, workload: smaller.workload };
    },
  );
}
