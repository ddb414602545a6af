import type { AppliedCommand } from '../../../runtime/actor/observation.js';
import type { StateChange } from '../../../sim/explanation/state/state-changes.js';
import type { CallListener } from './context-tape.js';
import { differences } from './differences.js';
import { machineStepOf, type MachineStep } from './machine-step.js';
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
  /** The source text of the handler, or of the last command that it applied. It is used to locate it in the bundle. */
  readonly handler: string;
  readonly machine?: MachineStep;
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
  const commands: AppliedCommand[] = [];
  const onCall: CallListener = (name, args, result) => {
    if (WITHOUT_EFFECT.test(name) || (name === 'faultPoint' && result === false)) return;
    // Leave out the actor definition passed to `spawn`. It contains functions, which cannot be posted from a web
    // worker.
    const data = name === 'spawn' ? args.toSpliced(1, 1) : args;
    calls.push({ name, args: snapshotOf(data.filter((arg) => arg !== undefined)), stack: new Error().stack ?? '' });
  };
  const { before, after, thrown } = recorder.replay(turn, { onCall, onCommand: (command) => commands.push(command) });
  if (thrown !== undefined) {
    const { error } = thrown;
    calls.push({ name: 'throws', args: [String(error)], stack: error instanceof Error ? (error.stack ?? '') : '' });
  }
  const machine = commands.length > 0 && { machine: machineStepOf(commands, { before, after }) };
  const handler = commands.at(-1)?.code ?? String(turn.handler);
  return { turn: { handler, calls, changes: differences(before, after), ...machine }, state: after };
}
