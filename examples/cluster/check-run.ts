import type { ObservedRecord } from '../../runtime/actor/observation.js';
import { inCausalOrder, readJournal, type Journal } from '../../runtime/node/index.js';
import { etcdCoordinator } from '../../protocols/etcd/index.js';
import { raftCoordinator } from '../../protocols/raft/coordinator/coordinator.js';
import { checkRealRun } from '../../props/recorded/check-real-run.js';
import type { TaskDefinition } from '../../scheduler/index.js';

const COORDINATORS = { raft: raftCoordinator, etcd: etcdCoordinator } as const;

export type CoordinatorName = keyof typeof COORDINATORS;

/** A crash that the demo caused. The demo records it, because a killed node cannot record its own crash. */
export interface Death {
  readonly node: string;
  readonly atUs: number;
}

export interface Submitted {
  readonly task: TaskDefinition;
  readonly executionId: string;
}

export interface Verdict {
  readonly violations: readonly string[];
  /** The properties that were checked. */
  readonly checked: readonly string[];
  /**
   * The `sometimes` properties that were reached. Such a property describes a situation that should occur at least
   * occasionally.
   */
  readonly seen: readonly string[];
}

/** Merges the observations of all processes in causal order, and inserts the crashes. */
export function gather(
  directories: Readonly<Record<string, string>>,
  deaths: readonly Death[],
): readonly ObservedRecord[] {
  const journals = Object.entries(directories).map(([node, directory]) =>
    withDeaths(
      readJournal(directory),
      deaths.filter((death) => death.node === node),
    ),
  );
  return inCausalOrder(journals);
}

function withDeaths(journal: Journal, deaths: readonly Death[]): Journal {
  const records = [...journal.records];
  for (const { node, atUs } of deaths) {
    const at = records.findLastIndex((record) => record.atUs <= atUs);
    const last = records[at];
    if (last === undefined) continue;
    const { step, incarnation, lamport } = last;
    const observation = { type: 'node-crashed' };
    records.splice(at + 1, 0, { node, incarnation, step, atUs, actor: '', lamport: lamport + 1, observation });
  }
  return { ...journal, records };
}

/**
 * Checks the records against the simulator's properties. Safety properties see all records. Liveness properties see
 * only the records up to `settledUs`. By that time all tasks had ended, and the shutdown had not yet started.
 */
export function checkRun(
  records: readonly ObservedRecord[],
  submitted: readonly Submitted[],
  settledUs: number,
  coordinator: CoordinatorName = 'raft',
): Verdict {
  const tasks = submitted.map(({ task }) => task);
  const {
    violations,
    judged: checked,
    seen,
  } = checkRealRun({
    coordinator: COORDINATORS[coordinator],
    records,
    tasks,
    settledUs,
  });
  return {
    violations: violations.map(({ property, message, step }) => `${property}: ${message} (${step})`),
    checked,
    seen,
  };
}
