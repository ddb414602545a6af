import type { Observation } from '../../../runtime/actor/observation.js';
import { concatenated } from '../../../runtime/codec/concat-bytes.js';
import { estimatedBytes } from '../../../runtime/codec/message-pack-size.js';
import { copyPlain, type Plain } from '../../../runtime/schema/data.js';
import { RecordCodec } from '../../../runtime/storage/format/record-codec.js';
import type { LogEntry } from '../log/log.js';
import { OBSERVED, type Describe, type ObservedApplied } from '../machine-calls.js';
import type { Applied } from '../sessions/sessions.js';
import { addCallerId, DEFAULT_KEEP_MS, makeRoom } from './caller-ids.js';
import type { AnyDefinition, Signature } from './definition.js';
import { deepCopy, retire, withCopies } from './drafts/copying.js';
import { TooManyAccesses, Transaction } from './drafts/transaction.js';
import { continueReading, finishReading, startReading } from './encoded-slices.js';
import { fromGraph, type Graph } from './graph.js';
import { ownObservation } from './observing.js';
import { FOREIGN, isProvisional, migrated, setAgreed, type MachineReplica } from './replica.js';
import { decode, encode, isCall, thrownOf, type Call, type Encoded, type Outcome } from './requests.js';
import { preserve } from './slice-writer.js';
import { newHashing, startHashIfRequested } from './state-hash.js';

/**
 * The log entry after which commands are atomic, and states are stored in slices. It looks like a call, so a member of
 * release 0.5.0 halts at it and shows the name, instead of applying later entries in its own way.
 */
export const VERSION_15: Call = Object.freeze({ name: '(cluster version 15 of Orrery)' });

/** The name of a log entry that only carries the clock of request ids, as `atMs`. */
export const CLOCK_TICK = '(clock of request ids)';

/** A log entry with a part of the state that all members adopt, together with the definition `upgrade`. */
export type UpgradePart = {
  readonly upgrade: Signature;
  readonly part: number;
  readonly isLast: boolean;
  readonly bytes: Uint8Array;
  /** Whether this part completes a `Slice`. Without the field, all parts together are a list of encoded pieces of a `Graph`. */
  readonly endsSlice?: boolean;
};

export function applyEntry(
  definition: AnyDefinition,
  replica: MachineReplica,
  command: Plain,
  index: number,
): ObservedApplied {
  if (isCall(command) && command.name === CLOCK_TICK) return { result: null };
  if (isCall(command) && command.name === VERSION_15.name) replica.hasVersion15 = true;
  else if (isCall(command) && replica.agreed !== null) return runCommand(definition, replica, command, index);
  else applyPart(definition, replica, (command ?? {}) as Partial<UpgradePart>, index);
  return { result: null };
}

function applyPart(
  definition: AnyDefinition,
  replica: MachineReplica,
  entry: Partial<UpgradePart>,
  index: number,
): void {
  const { upgrade, part, isLast, bytes, endsSlice } = entry;
  if (upgrade === undefined || bytes === undefined) throw new TypeError(`log entry ${index} ${FOREIGN}`);
  // A new leader starts from the first part again.
  if (part === 0) dropParts(replica);
  replica.parts.push(bytes);
  if (endsSlice === true) {
    replica.incoming.slices.push(concatenated(replica.parts.splice(0)));
    continueReading(replica.incoming, Infinity);
  }
  if (isLast !== true) return;
  const state = endsSlice === undefined ? fromGraph(graphOfParts(replica.parts)) : finishReading(replica.incoming);
  replica.data = migrated(definition, state, upgrade.version);
  replica.upgradedAt = replica.agreed === null ? 0 : index;
  setAgreed(definition, replica, upgrade);
  replica.hashing = newHashing();
  dropParts(replica);
}

function dropParts(replica: MachineReplica): void {
  if (replica.parts.length > 0) replica.parts = [];
  if (replica.incoming.slices.length > 0) replica.incoming = startReading();
}

function graphOfParts(parts: readonly Uint8Array[]): Graph {
  const codec = new RecordCodec();
  const pieces = codec.decodePlain(concatenated(parts)) as readonly Uint8Array[];
  return ([] as Plain[]).concat(...pieces.map((piece) => codec.decodePlain(piece) as Graph));
}

/** The outcome of one run of a command, and what it sent and observed. */
interface Run {
  readonly result: Outcome;
  readonly notices: readonly Encoded[];
  readonly observations: readonly Observation[];
}

function runCommand({ commands }: AnyDefinition, replica: MachineReplica, call: Call, index: number): ObservedApplied {
  const { name } = call;
  const command = Object.hasOwn(commands, name) ? commands[name] : undefined;
  // Skipping the entry would make this replica differ from those that have the command.
  if (command === undefined)
    throw new TypeError(`log entry ${index} calls the command ${name}, which this code lacks; deploy code that has it`);
  dropParts(replica);
  startHashIfRequested(replica.hashing, replica.data, index - 1);
  replica.hashing.calls.add(name);
  const runOn = (state: unknown): Run => {
    const notices: Encoded[] = [];
    const notify = (notice: unknown): void => void notices.push(encode(notice, 'notice'));
    const observations: Observation[] = [];
    const observe = (observation: Observation): void => void observations.push(ownObservation(observation));
    // A command may change its input, and may have to run again.
    const input = (): unknown => copyPlain(call.value) ?? decode(call);
    return {
      result: outcomeOf(() => command.call(commands, state, input(), { index, notify, observe })),
      notices,
      observations,
    };
  };
  const { result, notices, observations } = replica.hasVersion15 ? runAtomically(replica, runOn) : runOn(replica.data);
  replica.newResultBytes += estimatedBytes(result);
  const applied = notices.length === 0 ? { result } : { result, notice: notices };
  return observations.length === 0 || result.thrown !== undefined ? applied : { ...applied, [OBSERVED]: observations };
}

/** It matches the whole message, so that a caller's input in another error's message causes no copy of the state. */
const CLONING_ERROR = /^(#<\w+>|\[object \w+\]|Symbol\([\w ]+\)) could not be cloned\.$/;

/** Runs a command so that it changes nothing and sends no notices if it throws. */
function runAtomically(replica: MachineReplica, runOn: (state: unknown) => Run): Run {
  const beforeChange = (object: object): void => preserve([replica.saving, replica.hashing.running?.writer], object);
  const transaction = new Transaction(beforeChange, replica.accessesMax ?? Infinity);
  let run = transaction.run(replica.data, runOn);
  if (run.result.thrown === undefined && !transaction.wasInterrupted) transaction.commit();
  else transaction.abort();
  if (transaction.wasInterrupted) throw new TooManyAccesses();
  // V8's serialiser refuses drafts, as in `v8.serialize(state)`. Such a command gets a real copy of the whole state.
  if (CLONING_ERROR.test(run.result.thrown?.message ?? '')) {
    if (replica.accessesMax !== undefined) throw new TooManyAccesses();
    const copy = deepCopy(replica.data);
    run = runOn(copy);
    // The command may have stored an object of its module.
    if (run.result.thrown === undefined)
      replica.data = withCopies(
        () => undefined,
        (toState) => toState(copy),
        retire,
      );
  }
  return run.result.thrown === undefined ? run : { ...run, result: { ...run.result, isUndone: true }, notices: [] };
}

/** A command with this many reads and writes takes some tens of milliseconds. */
const SHORT_ACCESSES_MAX = 50_000;

/** See `InSteps.unlessLong`. */
export function unlessLong<Result>(replica: MachineReplica, apply: () => Result): Result | undefined {
  replica.accessesMax = SHORT_ACCESSES_MAX;
  try {
    return apply();
  } catch (error) {
    if (error instanceof TooManyAccesses) return undefined;
    throw error;
  } finally {
    replica.accessesMax = undefined;
  }
}

/** Applies an entry to `callerIds`. Before version 15 no id is kept, because a leader of release 0.5.0 would ignore it. */
export function keepCallerId(
  { keepRequestIdsMs: keepMs = DEFAULT_KEEP_MS }: AnyDefinition,
  { hasVersion15, callerIds }: MachineReplica,
  { requestId, command }: LogEntry,
  outcome: Applied,
): void {
  if (!hasVersion15 || !isCall(command) || command.atMs === undefined) return;
  if (command.hasCallerId !== true && command.name !== CLOCK_TICK) return;
  callerIds.clockMs = command.atMs;
  if (command.name === CLOCK_TICK) makeRoom(callerIds, 1, command.atMs - keepMs);
  else addCallerId(callerIds, requestId, outcome, keepMs);
}

export function describeCall({ commands }: AnyDefinition, command: Plain, result: Plain): ReturnType<Describe> {
  if (!isCall(command) || command.name === VERSION_15.name || command.name === CLOCK_TICK) return undefined;
  const { thrown, ...returned } = copyPlain(result) as Outcome;
  const outcome = thrown === undefined ? { returned: decode(returned) } : { thrown: thrown.message };
  return { name: command.name, code: String(commands[command.name]), input: decode(copyPlain(command)), outcome };
}

export function runQuery({ version = 1, queries = {} }: AnyDefinition, replica: MachineReplica, call: Call): Plain {
  const { name } = call;
  const query = Object.hasOwn(queries, name) ? queries[name] : undefined;
  if (query === undefined) throw new TypeError(`the state machine has no query named ${name}`);
  if (replica.agreed === null) return { notReady: 'the group is starting' };
  if (replica.isBeingEncoded) return { notReady: 'the leader is replicating its state' };
  if (isProvisional(replica, version) && !replica.agreed.queries.includes(name))
    return { notReady: `the query ${name} is available once every member runs version ${version}` };
  replica.hashing.calls.add(name);
  return outcomeOf(() => query.call(queries, replica.data, decode(call)));
}

/** An exception is a result like any other, because every replica throws it at the same point. */
function outcomeOf(run: () => unknown): Outcome {
  try {
    return encode(run(), 'result');
  } catch (error) {
    return { thrown: thrownOf(error) };
  }
}
