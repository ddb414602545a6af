import { plainEqual } from '../../../runtime/schema/plain-value.js';
import { callerIdsOf, type CallerIds } from './caller-ids.js';
import { signatureOf, type AnyDefinition, type Signature } from './definition.js';
import { startReading, type SliceReader } from './encoded-slices.js';
import { fromGraph, toGraph } from './graph.js';
import type { SliceWriter } from './slice-writer.js';
import { newHashing, type Hashing } from './state-hash.js';

/** One member's copy of a `stateMachine`. */
export interface MachineReplica {
  /** The definition that the group has agreed on, or null before its first leader has replicated the first state. */
  agreed: Signature | null;
  /** Whether `agreed` is the definition of this member's code. Every proposal needs to know. It is not replicated. */
  runsAgreed: boolean;
  /** The log index at which the group last replaced its state with the leader's, or 0. */
  upgradedAt: number;
  /** Whether the entry `VERSION_15` has been applied. Until then, the member behaves and stores like release 0.5.0. */
  hasVersion15: boolean;
  /**
   * The user's state, always in the shape of this member's code. If that is newer than `agreed`, the state is
   * provisional: it was migrated from this member's last snapshot, is never stored, and is replaced at the next upgrade.
   */
  data: unknown;
  /** The complete slices of the leader's state that an upgrade has delivered so far, and the parts of the next one. */
  incoming: SliceReader;
  parts: Uint8Array[];
  callerIds: CallerIds;
  /** The size of the results since `dropOldResults` last ran. It is not replicated, and nor are the fields below. */
  newResultBytes: number;
  hashing: Hashing;
  /** Set while a snapshot of `data` is being encoded. */
  saving: SliceWriter | undefined;
  /** The buckets of `callerIds` that this snapshot has not taken yet. */
  unsavedBuckets: Uint8Array[];
  /** Set while `data` is being decoded from a snapshot. The replica is not in use yet. */
  restoring: SliceReader | undefined;
  /** Whether the leader is encoding `data` over several turns. A query that changed it meanwhile would corrupt the copy. */
  isBeingEncoded: boolean;
  /** Set while a command is interrupted after this many reads and writes. */
  accessesMax: number | undefined;
}

export function newReplica(): MachineReplica {
  return {
    agreed: null,
    runsAgreed: false,
    upgradedAt: 0,
    hasVersion15: false,
    data: null,
    incoming: startReading(),
    parts: [],
    callerIds: callerIdsOf([]),
    newResultBytes: 0,
    hashing: newHashing(),
    saving: undefined,
    unsavedBuckets: [],
    restoring: undefined,
    isBeingEncoded: false,
    accessesMax: undefined,
  };
}

export function setAgreed(definition: AnyDefinition, replica: MachineReplica, agreed: Signature | null): void {
  replica.agreed = agreed;
  replica.runsAgreed = plainEqual(agreed, signatureOf(definition));
}

export const FOREIGN =
  'was not written by a stateMachine(); run the machine that wrote it, or use a new data directory';

export function isProvisional({ agreed }: Pick<MachineReplica, 'agreed'>, version: number): boolean {
  return agreed !== null && agreed.version !== version;
}

/** Converts a state of the version `from` to the version of this member's code. */
export function migrated(definition: AnyDefinition, data: unknown, from: number): unknown {
  const { version = 1 } = definition;
  if (from === version) return data;
  if (from > version)
    throw new RangeError(`the group's state has version ${from}, but this code has version ${version}; upgrade it`);
  if (definition.migrate === undefined)
    throw new TypeError(`the stored state has version ${from}, but this code has version ${version}; define migrate`);
  return ownState(definition.migrate(data, from), 'migrate');
}

/** Copies a state that `init` or `migrate` returned, because it may include constants that other replicas use too. */
export function ownState(state: unknown, source: 'init' | 'migrate'): unknown {
  if (typeof state !== 'object' || state === null)
    throw new TypeError(`${source}() must return the state as an object, got ${String(state)}`);
  return fromGraph(toGraph(state, `${source}()`));
}
