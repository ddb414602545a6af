import type { RunningNode } from '../../runtime/node/index.js';
import { announcementType, decode } from '../../scheduler/model/index.js';
import { KEYS, lastPartOf, workPrefix } from '../../scheduler/store/index.js';
import { countIn, countKeys, readCoordinator } from '../client/node-queries.js';

const MAX_LISTED = 200;

export type RemoteWorker = {
  /** The session id. It contains the name that the worker chose, so it is untrusted text. */
  readonly worker: string;
  /** The member that holds the session. */
  readonly member: string;
  readonly slots: number;
};

/** The cluster's remote workers. `listed` holds the first 200 by name, with the number of runs assigned to each. */
export type RemoteWorkers = {
  readonly count: number;
  readonly slots: number;
  readonly listed: readonly (RemoteWorker & { readonly given: number | null })[];
};

/** Reads all the cluster's remote workers. Undefined if the coordinator does not respond. */
export async function readRemoteWorkers(node: RunningNode): Promise<readonly RemoteWorker[] | undefined> {
  // Session ids start with "@", and node names cannot.
  const [result] = await readCoordinator(node, [{ kind: 'range', prefix: `${KEYS.workers}@`, limit: 0 }]);
  if (result?.kind !== 'range') return undefined;
  return result.found.flatMap((entry) => {
    const { host, slots = 0 } = decode(announcementType, entry)?.value ?? {};
    return host === undefined ? [] : [{ worker: lastPartOf(entry.key), member: host.node, slots }];
  });
}

/** Undefined if there is no remote worker, or the coordinator does not respond. */
export async function summariseRemoteWorkers(node: RunningNode): Promise<RemoteWorkers | undefined> {
  const all = (await readRemoteWorkers(node)) ?? [];
  if (all.length === 0) return undefined;
  const first = all.slice(0, MAX_LISTED);
  const counts = await readCoordinator(
    node,
    first.map(({ worker }) => countKeys(workPrefix(worker))),
  );
  const listed = first.map((worker, n) => ({ ...worker, given: countIn(counts[n]) ?? null }));
  return { count: all.length, slots: slotsOf(all), listed };
}

export function slotsOf(workers: readonly RemoteWorker[]): number {
  return workers.reduce((sum, { slots }) => sum + slots, 0);
}
