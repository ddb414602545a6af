import type { PlainObject } from '../../runtime/schema/data.js';
import { endAt, recordOf, type Observed } from '../scheduler/observations.fixture.js';
import type { Monitor, Properties } from '../../sim/properties/property.js';
import { SharedObservers, watchesType } from '../../sim/properties/shared-observers.js';
import type { Setup } from '../../sim/setup.js';

/** A made-up run of 60 seconds on the nodes n1 and n2. */
export interface MadeUpRun {
  readonly seen?: readonly Observed[];
  /** The final states of actors, by `node/actor`. */
  readonly states?: Readonly<Record<string, unknown>>;
  /** The messages of the workload. */
  readonly requests?: readonly (PlainObject & { readonly type: string })[];
  /** The actor that receives `requests`. Default: `c1/client`. */
  readonly to?: string;
  /** The parameters of both nodes. */
  readonly params?: string;
}

export interface Verdict {
  readonly violation: string | undefined;
  readonly exemptions: ReturnType<NonNullable<Monitor['exemptionCounts']>> | undefined;
}

/** Returns the first violation of one property in a made-up run. */
export function violationIn(properties: Properties, name: string, run: MadeUpRun): string | undefined {
  return verdictOn(properties, name, run).violation;
}

/** Returns the first violation of one property in a made-up run, and what the property excused. */
export function verdictOn({ always, eventually }: Properties, name: string, run: MadeUpRun): Verdict {
  const { seen = [], states = {}, requests = [], to = 'c1/client', params = {} } = run;
  const end = endAt(60_000);
  const setup: Setup = {
    nodes: end.setup.nodes.map((node) => ({ ...node, params })),
    workload: requests.map((message) => ({ atMs: 0, to, message })),
  };
  const shared = new SharedObservers();
  const monitor = { ...always, ...eventually }[name]!(setup, shared);
  const verdict = (violation: string | undefined): Verdict => ({ violation, exemptions: monitor.exemptionCounts?.() });
  for (const observed of seen) {
    const record = { ...recordOf(observed), actor: 'coordinator' };
    const { type } = record.observation;
    for (const observer of shared.observersOf(type)) observer.observe(record);
    const violation = watchesType(monitor, type) ? monitor.observe?.(record) : undefined;
    if (violation !== undefined) return verdict(violation);
  }
  return verdict(monitor.end?.({ ...end, setup, state: (node, actor) => states[`${node}/${actor}`] }));
}
