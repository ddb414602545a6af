import type { StateChange } from '../../../sim/explanation/state/state-changes.js';
import { differences } from './differences.js';
import { snapshotOf } from './snapshot.js';
import type { RecordedTurn, TurnRecorder } from './turn-recorder.js';

export interface ContextCall {
  /** The method name, such as `send` or `storage.put`. The name `throws` stands for an error that the handler threw. */
  readonly name: string;
  readonly args: readonly unknown[];
  /** The raw stack trace, with line numbers in the simulator bundle. */
  readonly stack: string;
}

/** The details of one handler call (turn): the handler, its calls on the context, and its state changes. */
export interface TurnDetails {
  /** The handler's source text, used to locate it in the bundle. */
  readonly handler: string;
  readonly calls: readonly ContextCall[];
  readonly changes: readonly StateChange[];
}

/** The context methods that affect no actor: the read-only methods and `narrate`. */
const WITHOUT_EFFECT =
  /^(nowMs|wallMs|random|uniqueId|calendar|replyTo|hasTimer|narrate|storage\.(lastIndex|\w+Lsn|preparedSnapshot))/;

/** Replays one handler call, and returns its details and the resulting state. */
export function detailsOf(
  recorder: TurnRecorder,
  turn: RecordedTurn,
): { readonly turn: TurnDetails; readonly state: unknown } {
  const calls: ContextCall[] = [];
  const { before, after, thrown } = recorder.replay(turn, (name, args, result) => {
    if (WITHOUT_EFFECT.test(name) || (name === 'faultPoint' && result === false)) return;
    // Leave out the actor definition passed to `spawn`. It contains functions, which cannot be posted from a web
    // worker.
    const data = name === 'spawn' ? args.toSpliced(1, 1) : args;
    calls.push({ name, args: snapshotOf(data.filter((arg) => arg !== undefined)), stack: new Error().stack ?? '' });
  });
  if (thrown !== undefined) {
    const { error } = thrown;
    calls.push({ name: 'throws', args: [String(error)], stack: error instanceof Error ? (error.stack ?? '') : '' });
  }
  return { turn: { handler: String(turn.handler), calls, changes: differences(before, after) }, state: after };
}
