import type { KeyValue, Operation } from '../../protocols/coordinator/index.js';
import type { Transaction } from '../../protocols/recipes/client/client.js';
import { t, type Infer } from '../../runtime/schema/schema.js';
import { rolledBackKey, rolloutKey } from '../store/keys.js';
import { isUnchanged, put } from '../store/operations.js';
import { decode, type Stored } from '../model/run/records.js';
import { rolloutStatusType, type RolloutStatus } from '../requests/rollouts.js';
import type { RolloutObservation } from '../observations.js';
import { newRolloutStatus, rolledBackIn } from './status.js';

const rolloutRecordType = t.object({
  standing: rolloutStatusType,
  /** The id of the last batch of outcomes from each node. */
  batches: t.array(t.object({ node: t.string, id: t.string })),
  /** Set by retention. The record has not changed since this time. */
  idleSinceMs: t.optional(t.int),
});
type RolloutRecord = Infer<typeof rolloutRecordType>;

export function readRollout(name: string): readonly Operation[] {
  return [{ kind: 'get', key: rolloutKey(name) }];
}

export function decodeRollout(entry: KeyValue): Stored<RolloutRecord> | undefined {
  return decode(rolloutRecordType, entry);
}

/** Decodes a rollout record. A missing or unreadable record is replaced by an empty one. */
export function rolloutIn(name: string, entry: KeyValue | undefined): Stored<RolloutRecord> {
  const found = entry && decodeRollout(entry);
  return found ?? { value: { standing: newRolloutStatus(name), batches: [] }, revision: entry?.modRevision ?? 0 };
}

/**
 * Returns the transaction that updates a rollout. The rollback list has its own key, because assignments are
 * conditional on it and must not conflict with updates of the statistics.
 */
export function updateRollout(before: Stored<RolloutRecord>, after: RolloutRecord): Transaction {
  const { name } = after.standing;
  const rolledBack = rolledBackIn(after.standing);
  const isSame = rolledBack.join() === rolledBackIn(before.value.standing).join();
  return {
    compare: [isUnchanged(rolloutKey(name), before.revision)],
    then: [put(rolloutKey(name), after), ...(isSame ? [] : [put(rolledBackKey(name), rolledBack)])],
    else: readRollout(name),
  };
}

export type StatusUpdate = { readonly before: RolloutStatus; readonly after: RolloutStatus };

export function observationsOf({ before, after }: StatusUpdate, revision: number): readonly RolloutObservation[] {
  const observations: RolloutObservation[] = [];
  const wereRolledBack = rolledBackIn(before);
  for (const { name: version, attempts, failures, rolledBack } of after.versions) {
    const about = { rollout: after.name, version, revision };
    const isRolledBack = rolledBack !== null;
    if (attempts !== before.versions.find(({ name }) => name === version)?.attempts) {
      observations.push({ type: 'version-counted', ...about, attempts, failures, isRolledBack });
    }
    if (isRolledBack === wereRolledBack.includes(version)) continue;
    if (isRolledBack) observations.push({ type: 'version-rolled-back', ...about, reason: rolledBack.reason });
    else observations.push({ type: 'version-resumed', ...about });
  }
  return observations;
}
