import type { Coordinator } from '../../protocols/coordinator/index.js';
import type { ObservedRecord } from '../../runtime/actor/observation.js';
import type { TaskDefinition } from '../../scheduler/index.js';
import { Judge, type EndOfRun, type Setup, type Violation } from '../../sim/index.js';
import { etcdProperties } from '../etcd/index.js';
import { raftSafety } from '../raft/index.js';
import { schedulerProperties, SINK_NODE } from '../scheduler/index.js';
import { uniqueBy } from '../../runtime/collections/lists.js';

/** The observations from a run of real scheduler processes. */
export interface RealRun {
  readonly coordinator: Pick<Coordinator, 'name' | 'guarantees'>;
  /** The observations in causal order, with timestamps from a single clock. */
  readonly records: readonly ObservedRecord[];
  /** The tasks whose limits and policies are checked. If several share an id, the last definition is used. */
  readonly tasks: readonly TaskDefinition[];
  /**
   * A time at which the cluster was idle: all tasks had finished, and the test had not yet stopped any node. Liveness
   * (`eventually`) properties are checked at this time, and are skipped if it is absent.
   */
  readonly settledUs?: number | undefined;
  /** The nodes that were up at `settledUs`. Default: all nodes. */
  readonly core?: readonly string[];
  readonly state?: EndOfRun['state'];
  /** Returns the reason why a property cannot be checked against these records, or undefined if it can. */
  whyNotChecked?(property: string): string | undefined;
}

export interface RealRunCheck {
  /** The first violation of each property. */
  readonly violations: readonly Violation[];
  readonly judged: readonly string[];
  /** The reason for each skipped property, by property name. */
  readonly notJudged: Readonly<Record<string, string>>;
  /** The names of the `sometimes` properties (situations that tests should cover) that occurred in these records. */
  readonly seen: readonly string[];
}

/** Checks a run of real processes against the same properties that the simulator uses. */
export function checkRealRun(run: RealRun): RealRunCheck {
  const { name, guarantees } = run.coordinator;
  const properties = schedulerProperties(guarantees);
  const notJudged: Record<string, string> = {};
  const checkable = <T>(claims: Readonly<Record<string, T>> = {}, whyNone?: string): Record<string, T> => {
    for (const property of Object.keys(claims)) {
      const reason = run.whyNotChecked?.(property) ?? whyNone;
      if (reason !== undefined) notJudged[property] = reason;
    }
    return Object.fromEntries(Object.entries(claims).filter(([property]) => !(property in notJudged)));
  };
  const always = checkable({ ...(name === 'raft' && raftSafety), ...properties.always });
  const unsettled = run.settledUs === undefined ? 'the time at which the cluster had settled is unknown' : undefined;
  const eventually = checkable(properties.eventually, unsettled);
  const sometimes = { ...properties.sometimes, ...(name === 'etcd' && etcdProperties.sometimes) };
  const endUs = run.records.reduce((latest, { atUs }) => Math.max(latest, atUs), 0);
  const throughout = checkUntil(run, { always, sometimes }, endUs);
  const afterwards = checkUntil(run, { eventually }, run.settledUs ?? 0);
  return {
    violations: uniqueBy([...throughout.violations, ...afterwards.violations], ({ property }) => property),
    judged: [...Object.keys(always), ...Object.keys(eventually)],
    notJudged,
    seen: Object.keys(sometimes).filter((property) => throughout.reached[property] === 1),
  };
}

function checkUntil(run: RealRun, properties: ReturnType<typeof schedulerProperties>, untilUs: number): Judge {
  const { records, tasks, state = () => undefined } = run;
  const startUs = records.reduce((earliest, { atUs }) => Math.min(earliest, atUs), untilUs);
  const nodes = [...new Set(records.map(({ node }) => node))].sort();
  const setup: Setup = {
    nodes: nodes.map((id) => ({ id, program: '', params: null, role: id === SINK_NODE ? 'sink' : 'server' })),
    workload: tasks.map((task) => ({ atMs: 0, to: '', message: { type: 'submit-task', task } })),
  };
  const checker = new Judge({ properties }, setup);
  for (const record of records) if (record.atUs <= untilUs) checker.observe({ ...record, atUs: record.atUs - startUs });
  const end: EndOfRun = {
    setup,
    nodes,
    core: run.core ?? nodes,
    simulatedMs: Math.floor((untilUs - startUs) / 1000),
    state,
    states: (actorPath) => nodes.map((node) => state(node, actorPath)).filter((found) => found !== undefined),
    faults: { crash: records.filter(({ observation }) => observation.type === 'node-crashed').length },
  };
  checker.end(end, 'the end');
  return checker;
}
