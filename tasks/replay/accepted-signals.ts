import { restoreValue } from '../../service/journal/recorded-values.js';
import type { RecordedValue } from '../../service/journal/records.js';
import type { RunningStepContext } from './context.js';
import type { Operation } from './operation.js';
import type { Waits } from './waits.js';

type UndoSignal = (payload: unknown, context: RunningStepContext) => unknown;

/**
 * Implements `run.undoSignal`. That call is an empty step, whose compensation reverses every signal that the run has
 * accepted under a name. So a retry treats those signals like any others that came after a compensated step.
 */
export class AcceptedSignals {
  readonly #taken: Operation[] = [];
  /** The ids of the signals that this execution has reversed. */
  readonly #reversed = new Set<string>();
  readonly #names = new Set<string>();
  readonly #preparations: ('close' | 'read')[] = ['close', 'read'];

  constructor(private readonly waits: Waits) {}

  ended(operation: Operation): void {
    if (operation.kind === 'signal' && operation.outcome.value !== undefined) this.#taken.push(operation);
  }

  /** Returns the `undo` of the empty step. */
  undoFor(name: string, undo: UndoSignal): UndoSignal {
    if (this.#names.has(name))
      throw new TypeError(`undoSignal(${JSON.stringify(name)}): this signal already has a compensation; call it once`);
    this.#names.add(name);
    return async (_result, context) => {
      for (const [id, payload] of this.#signalsOf(name)) {
        await undo(restoreValue(payload), { ...context, idempotencyKey: `${context.idempotencyKey}+${id}` });
        this.#reversed.add(id);
      }
    };
  }

  /**
   * What to do next with the inbox before the compensations. Only a closed inbox that was read has no further signal.
   * @param mustClose The run's stop has left the inbox open, because the run might not have been compensated.
   */
  takePreparation(mustClose: boolean): 'close' | 'read' | undefined {
    return this.#names.size === 0 && !mustClose ? undefined : this.#preparations.shift();
  }

  areReversed(name: string): boolean {
    return this.#reversed.size > 0 && this.#signalsOf(name).every(([id]) => this.#reversed.has(id));
  }

  #signalsOf(name: string): (readonly [id: string, payload: RecordedValue])[] {
    const taken = this.#taken.filter(({ signalName }) => signalName === name);
    return [
      ...taken.map(({ outcome }) => [outcome.messageId ?? encodeURIComponent(outcome.step), outcome] as const),
      ...this.waits.droppedOf(name).map(({ id, body }) => [id, body] as const),
    ];
  }
}
