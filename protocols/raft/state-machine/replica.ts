import { concatenated } from '../../../runtime/codec/concat-bytes.js';
import { estimatedBytes } from '../../../runtime/codec/message-pack-size.js';
import type { Plain } from '../../../runtime/schema/data.js';
import { RecordCodec } from '../../../runtime/storage/format/record-codec.js';
import type { Applied, StateMachine } from '../machine.js';
import { SnapshotPostponed } from '../machine-calls.js';
import type { AnyDefinition, Signature } from './definition.js';
import { fromGraph, toGraph, type Graph } from './graph.js';
import { decode, encode, isCall, thrownOf, type Call, type Encoded, type Outcome } from './requests.js';
import { hashIfRequested, newHashing, type Hashing } from './state-hash.js';

/** One member's copy of a `stateMachine`. */
export interface MachineReplica {
  /** The definition that the group has agreed on, or null before its first leader has replicated the first state. */
  agreed: Signature | null;
  /** The log index at which the group last replaced its state with the leader's, or 0. */
  upgradedAt: number;
  /**
   * The user's state, always in the shape of this member's code. If that is newer than `agreed`, the state is
   * provisional: it was migrated from this member's last snapshot, is never stored, and is replaced at the next upgrade.
   */
  data: unknown;
  /** The parts of an upgrade that have been applied so far. */
  parts: Uint8Array[];
  /** The size of the results since `dropOldResults` last ran. It is not replicated. */
  newResultBytes: number;
  hashing: Hashing;
  /** Whether the leader is encoding `data` over several turns. A query that changed it meanwhile would corrupt the copy. */
  isBeingEncoded?: boolean;
}

/** A log entry with a part of the state that all members adopt, together with the definition `upgrade`. */
export type UpgradePart = {
  readonly upgrade: Signature;
  readonly part: number;
  readonly isLast: boolean;
  readonly bytes: Uint8Array;
};

type Image = Omit<MachineReplica, 'data' | 'newResultBytes' | 'hashing'> & { readonly graph: Graph };

/** Runs a definition as a state machine. */
export function replicate(definition: AnyDefinition, version: number): StateMachine<MachineReplica> {
  const adopt = (graph: Graph, from: number): unknown => migrated(definition, fromGraph(graph), from, version);
  return {
    init: () => ({ agreed: null, upgradedAt: 0, data: null, parts: [], newResultBytes: 0, hashing: newHashing() }),
    apply(replica, command, index) {
      if (isCall(command) && replica.agreed !== null) return runCommand(definition, replica, command, index);
      const { upgrade, part, isLast, bytes } = (command ?? {}) as Partial<UpgradePart>;
      if (upgrade === undefined || bytes === undefined) throw new TypeError(`log entry ${index} ${FOREIGN}`);
      // A new leader starts from the first part again.
      if (part === 0) replica.parts = [];
      replica.parts.push(bytes);
      if (isLast === true) {
        const data = adopt(graphOfParts(replica.parts), upgrade.version);
        Object.assign(replica, { agreed: upgrade, upgradedAt: replica.agreed === null ? 0 : index, data, parts: [] });
        replica.hashing = newHashing();
      }
      return { result: null };
    },
    query: (replica, query) => (isCall(query) ? runQuery(definition, version, replica, query) : null),
    toImage({ data, newResultBytes: _bytes, hashing: _hashing, isBeingEncoded: _flag, ...rest }) {
      if (isProvisional(rest, version))
        throw new SnapshotPostponed(`version ${version} of the state is stored only once every member runs it`);
      return { ...rest, graph: toGraph(data, 'state') };
    },
    ofImage(image) {
      const { graph, ...rest } = (image ?? {}) as unknown as Image;
      if (rest.agreed === undefined) throw new TypeError(`the snapshot ${FOREIGN}`);
      const data = rest.agreed === null ? null : adopt(graph, rest.agreed.version);
      return { ...rest, data, newResultBytes: 0, hashing: newHashing() };
    },
  };
}

/** The parts, joined, are a list of encoded slices of a graph. */
function graphOfParts(parts: readonly Uint8Array[]): Graph {
  const codec = new RecordCodec();
  const slices = codec.decodePlain(concatenated(parts)) as readonly Uint8Array[];
  return ([] as Plain[]).concat(...slices.map((slice) => codec.decodePlain(slice) as Graph));
}

const FOREIGN = 'was not written by a stateMachine(); run the machine that wrote it, or use a new data directory';

export function isProvisional({ agreed }: Pick<MachineReplica, 'agreed'>, version: number): boolean {
  return agreed !== null && agreed.version !== version;
}

function migrated(definition: AnyDefinition, data: unknown, from: number, version: number): unknown {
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

function runCommand({ commands }: AnyDefinition, replica: MachineReplica, call: Call, index: number): Applied {
  const { name } = call;
  // Skipping the entry would make this replica differ from those that have the command.
  if (!Object.hasOwn(commands, name))
    throw new TypeError(`log entry ${index} calls the command ${name}, which this code lacks; deploy code that has it`);
  replica.parts = [];
  hashIfRequested(replica.hashing, replica.data, index - 1);
  replica.hashing.calls.add(name);
  const notices: Encoded[] = [];
  const notify = (notice: unknown): void => void notices.push(encode(notice, 'notice'));
  const result = outcomeOf(() => commands[name]!(replica.data, decode(call), { index, notify }));
  replica.newResultBytes += estimatedBytes(result);
  return notices.length === 0 ? { result } : { result, notice: notices };
}

function runQuery({ queries = {} }: AnyDefinition, version: number, replica: MachineReplica, call: Call): Plain {
  const { name } = call;
  if (!Object.hasOwn(queries, name)) throw new TypeError(`the state machine has no query named ${name}`);
  if (replica.agreed === null) return { notReady: 'the group is starting' };
  if (replica.isBeingEncoded === true) return { notReady: 'the leader is replicating its state' };
  if (isProvisional(replica, version) && !replica.agreed.queries.includes(name))
    return { notReady: `the query ${name} is available once every member runs version ${version}` };
  replica.hashing.calls.add(name);
  return outcomeOf(() => queries[name]!(replica.data, decode(call)));
}

/** An exception is a result like any other, because every replica throws it at the same point. */
function outcomeOf(run: () => unknown): Outcome {
  try {
    return encode(run(), 'result');
  } catch (error) {
    return { thrown: thrownOf(error) };
  }
}
