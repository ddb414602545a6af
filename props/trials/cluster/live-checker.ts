import { raftSafety } from '../../raft/index.js';
import { schedulerProperties } from '../../scheduler/index.js';
import type { ObservedRecord } from '../../../runtime/actor/observation.js';
import { schedulerObservation } from '../../../scheduler/index.js';
import { POSITIONS, revisionOfToken } from '../../../scheduler/store/index.js';
import type { NodeConfig } from '../../../service/config/config.js';
import { coordinatorOf } from '../../../service/config/coordinators.js';
import { Judge, type Gauge, type Setup } from '../../../sim/index.js';
import type { TrialTask } from './tasks.js';
import { nowMs } from './waiting.js';

export interface CheckedSetup {
  readonly coordinator: NodeConfig['coordinator'];
  readonly members: readonly string[];
  readonly tasks: readonly TrialTask[];
  /** Creates the observer that takes measurements. `end` returns them. */
  readonly gauge?: (setup: Setup) => Gauge;
}

/** Checks the observations of real processes against the simulator's properties, one record at a time. */
export class LiveChecker {
  readonly propertyCount: number;
  observationCount = 0;
  readonly #setup: Setup;
  readonly #checker: Judge;
  readonly #violated = new Set<string>();
  /** Maps each base of the fencing tokens to the revision from which it applies. See `#withoutTokenBase`. */
  readonly #bases = new Map<number, number>();

  /** @param fail Called immediately on the first violation of each property. */
  constructor(
    { coordinator, members, tasks, gauge }: CheckedSetup,
    private readonly fail: (reason: string) => void,
  ) {
    const { always, ...others } = schedulerProperties(coordinatorOf({ coordinator, stores: [] }).guarantees);
    const properties = { ...others, always: { ...(coordinator === 'raft' && raftSafety), ...always } };
    this.propertyCount = Object.keys({ ...properties.always, ...properties.eventually }).length;
    this.#setup = {
      nodes: members.map((id) => ({ id, program: '', params: null, role: 'server' })),
      // The property checks look up task definitions in the workload, so the tasks are listed there.
      workload: tasks.map(({ definition: task }) => ({
        atMs: 0,
        to: `${members[0]}/scheduler`,
        message: { type: 'submit-task', submissionId: task.id, task },
      })),
    };
    this.#checker = new Judge({ properties, ...(gauge && { gauge }) }, this.#setup);
  }

  /**
   * The `sometimes` properties that have been reached. Such a property describes a situation that should occur at least
   * occasionally.
   */
  get reached(): readonly string[] {
    return Object.keys(this.#checker.reached).filter((name) => this.#checker.reached[name] === 1);
  }

  observe(record: ObservedRecord): void {
    this.observationCount++;
    this.#checker.observe(this.#withoutTokenBase(record));
    this.#reportViolations();
  }

  /**
   * Subtracts the base from a record's fencing token, because the properties compare tokens with revisions. A token
   * encodes a revision plus a base, in units of `POSITIONS`. Only on etcd is there a base, and each start of a node
   * raises it.
   */
  #withoutTokenBase(record: ObservedRecord): ObservedRecord {
    const read = schedulerObservation(record, 'token-base-read');
    if (read !== undefined) this.#bases.set(read.revisionBase, read.baseRevision);
    const { observation } = record;
    const { token } = observation;
    if (typeof token !== 'number') return record;
    // The token has the highest base that was already in use at the revision which that base gives for the token.
    let base = 0;
    for (const [candidate, sinceRevision] of this.#bases) {
      if (revisionOfToken(token, candidate) >= sinceRevision) base = Math.max(base, candidate);
    }
    return base === 0 ? record : { ...record, observation: { ...observation, token: token - base * POSITIONS } };
  }

  /**
   * Runs the end-of-test checks and returns the measurements. Set `isProgressRequired` to check liveness properties too,
   * but only if the cluster has had time to recover from the last fault.
   */
  end(isProgressRequired: boolean): Judge['figures'] {
    const nodes = this.#setup.nodes.map(({ id }) => id);
    const run = { setup: this.#setup, nodes, core: nodes, simulatedMs: Math.floor(nowMs()), faults: {} };
    // The actor states of real nodes are not available.
    this.#checker.end({ ...run, state: () => undefined, states: () => [] }, 'the end', isProgressRequired);
    this.#reportViolations();
    return this.#checker.figures;
  }

  #reportViolations(): void {
    for (const { property, message, step } of this.#checker.violations.splice(0)) {
      if (!this.#violated.has(property)) this.fail(`${property}: ${message} (${step})`);
      this.#violated.add(property);
    }
  }
}
