import type { NodeId } from '../../runtime/actor/address.js';
import type { ObservedRecord } from '../../runtime/actor/observation.js';
import type { Setup } from '../setup.js';

/**
 * Checks a property against the observations of one run, in trace order. `observe` and `end` return a message if the
 * property is violated, and undefined otherwise.
 */
export interface Monitor {
  /**
   * The observation types to pass to `observe`. Default: all. Listing them avoids a call for every other observation.
   */
  readonly watches?: readonly string[];
  /**
   * Set this if the watched observations should never occur. Otherwise a hunt fails if no run has any of them.
   * Default false.
   */
  readonly isTripwire?: boolean;
  observe?(record: ObservedRecord): string | undefined;
  /**
   * Like `observe`, but for the records that actors pass to `Context.narrate`. Only called for the seeds selected by
   * the scenario's `followEvery`.
   */
  follow?(record: ObservedRecord): string | undefined;
  end?(end: EndOfRun): string | undefined;
  /**
   * Called after `end` has reported a violation. Returns the observation that caused the violation, so that the report
   * can point to that observation's step.
   */
  culprit?(): Pick<ObservedRecord, 'node' | 'step' | 'atUs'> | undefined;
  /**
   * Returns how many items the monitor has checked in this run, such as the operations of a history. A hunt fails if
   * the count is 0 in every run.
   */
  checkedCount?(): number;
  /**
   * For a monitor that excuses some items, such as the requests that overlap a crash. Returns the counts of this run
   * under a name for each exemption. Each item is either `checked` or `excused`, never both. A hunt prints the totals,
   * and fails if an exemption covered every item.
   */
  exemptionCounts?(): Readonly<Record<string, { readonly checked: number; readonly excused: number }>>;
}

/**
 * Tracks state that several properties need, such as the logs of all cluster members. An observer receives each
 * observation before any monitor does.
 */
export interface Observer {
  /** The observation types to pass to `observe`. Default: all. */
  readonly watches?: readonly string[];
  observe(record: ObservedRecord): void;
}

/** Gives the properties of one run access to shared observers. Each observer is created on first use. */
export interface Shared {
  the<T extends Observer>(observer: new () => T): T;
}

/**
 * Watches for something that should happen in at least one run of a hunt. The methods return true once it has happened.
 */
export interface Lookout {
  /** The observation types to pass to `observe`. Default: all. */
  readonly watches?: readonly string[];
  observe?(record: ObservedRecord): boolean;
  end?(end: EndOfRun): boolean;
}

/** Measures a run without checking anything. A hunt aggregates the measurements by name. */
export interface Gauge {
  observe(record: ObservedRecord): void;
  /**
   * Returns measurements by name. End each name with its unit. An event that happened several times has several values.
   */
  end(end: EndOfRun): Readonly<Record<string, readonly number[]>>;
}

/**
 * Runs a statement synchronously on a `postgres`, `mysql` or `redis` node after the run. It returns SQL rows as objects, or
 * Redis's reply, and throws if the statement fails.
 */
// eslint-disable-next-line @typescript-eslint/no-explicit-any -- the statement decides the type
export type DatabaseQuery = (node: NodeId, statement: string, parameters?: readonly unknown[]) => any;

/** The final state of a run. Actor states are copies that all properties share, so do not modify them. */
export interface EndOfRun {
  readonly setup: Setup;
  readonly nodes: readonly NodeId[];
  /** The nodes that are up and were healed when the fault phase ended. */
  readonly core: readonly NodeId[];
  readonly simulatedMs: number;
  /** When the fault phase ended, in simulated ms. Absent if the run was not simulated. */
  readonly healedAtMs?: number;
  /** Copy of the state of an actor, or undefined if the node is down or there is no such actor. */
  state(node: NodeId, actorPath: string): unknown;
  /** Copies of the states of an actor on all nodes that are up. */
  states(actorPath: string): readonly unknown[];
  /** Describes what a node's process and actors are waiting for. Absent if the run was not simulated. */
  waits?(node: NodeId): readonly string[];
  /** Reads the final state of a database. Absent if the run was not simulated. */
  readonly query?: DatabaseQuery;
  /** How often each kind of fault was injected. */
  readonly faults: Readonly<Record<string, number>>;
}

/**
 * The properties of a scenario. `always` and `eventually` must hold in every run, and `sometimes` in at least one run
 * of a hunt. Each function is called once per run, and every section is optional. A property that throws fails the run
 * and is reported as a bug in the property.
 */
export interface Properties {
  /** Safety properties, checked at every observation and at the end. */
  readonly always?: Readonly<Record<string, (setup: Setup, shared: Shared) => Monitor>> | undefined;
  /**
   * Liveness properties. They are checked at the end of the run, after the faults have stopped and the cluster has had
   * time to recover.
   */
  readonly eventually?: Readonly<Record<string, (setup: Setup, shared: Shared) => Monitor>> | undefined;
  readonly sometimes?: Readonly<Record<string, (setup: Setup, shared: Shared) => Lookout>> | undefined;
}

export interface Violation {
  readonly property: string;
  readonly kind: 'always' | 'eventually' | 'crash';
  /**
   * The `node:step` at which the violation was detected. If a monitor's `end` reported it, this is the step returned by
   * the monitor's `culprit`, or else the last step of the run.
   */
  readonly step: string;
  readonly atMs: number;
  readonly message: string;
  /**
   * Present if a monitor's `end` method reported the violation. If the value is `culprit`, `step` is the step that
   * caused the violation. If it is `last-step`, `step` is just the last step of the run and may be unrelated.
   */
  readonly foundAtEnd?: 'culprit' | 'last-step';
  /**
   * Present if the property's own code is broken, so the code under test may be correct. The value is a short label,
   * such as `threw TypeError` or `did not return a string`.
   */
  readonly propertyError?: string;
}
