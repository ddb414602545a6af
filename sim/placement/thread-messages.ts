import type { DeadLetterCount, RunSettings } from '../run.js';
import type { ScenarioReference } from '../scenario.js';
import type { PreparedRun } from '../world/inputs/prepared-run.js';
import type { Arrival, UsedNames, WindowPlan, WindowReport } from '../world/report.js';
import type { DatabaseLine } from './database-calls.js';

/** A nondeterministic call, such as `Date.now()`, and the guard's message about it. */
export interface Escape {
  readonly call: string;
  readonly message: string;
}

/** Everything that a thread needs to build the nodes that it hosts. */
export interface GroupOrder {
  readonly scenario: ScenarioReference;
  /** The thread loads the scenario itself, because functions cannot be sent between threads. */
  readonly prepared: Omit<PreparedRun, 'scenario'>;
  readonly hosted: readonly number[];
  readonly settings: RunSettings;
  readonly isGuarded: boolean;
}

/** A request from the main thread to a worker. Each gets exactly one `ThreadResponse`. */
export type ThreadRequest =
  | { readonly kind: 'build'; readonly order: GroupOrder }
  | { readonly kind: 'run'; readonly plan: WindowPlan; readonly arrivals: readonly Arrival[] }
  | { readonly kind: 'end' };

/** A copy of an actor's state, or the error from copying it. */
export interface StateCopy {
  readonly nodeIndex: number;
  readonly actorPath: string;
  readonly state?: unknown;
  readonly fault?: string;
}

export type ThreadResponse =
  | { readonly kind: 'built'; readonly threadId: number; readonly nextWindow: number }
  | { readonly kind: 'ran'; readonly report: WindowReport }
  | {
      readonly kind: 'ended';
      readonly lanes: readonly { readonly nodeIndex: number; readonly lanes: readonly [number, number] }[];
      readonly states: readonly StateCopy[];
      /** For each node index, descriptions of what its actors are waiting for. */
      readonly waits: readonly (readonly [nodeIndex: number, waits: readonly string[]])[];
      readonly deadLetters: readonly (readonly [nodeIndex: number, counts: readonly DeadLetterCount[]])[];
      readonly usedNames: UsedNames;
      readonly databases: DatabaseLine | undefined;
      /** The nondeterministic calls that were detected in this thread during the run. */
      readonly escapes: readonly Escape[];
    }
  | { readonly kind: 'failed'; readonly text: string };
