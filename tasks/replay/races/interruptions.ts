import { getOrInsert } from '../../../runtime/collections/lists.js';
import { isChildRunId } from '../../../scheduler/durable/index.js';
import { finishingMs } from '../../../scheduler/model/index.js';
import type { Operation } from '../operation.js';
import type { Attachment } from '../port.js';
import type { Waits } from '../waits.js';
import type { Readers } from './readers.js';

/**
 * Keeps a step from having its effect behind a function that has already turned away from it.
 *
 * Work does not start while a wait is about to win its race. And once a step without an `undo` is in flight, nothing can
 * reverse it. So a cancellation, or a signal in the same race, waits for that step for a limited time. The function then
 * continues as if the message had come a little later.
 */
export class Interruptions {
  /** While a message waits for a step: when it stops waiting. */
  untilMs: number | undefined;
  /** Whether a cancellation has waited in vain, so that the steps have had their time to finish. */
  isOverdue = false;
  /** When each message began to wait, by the `waitFor` that is to take it. */
  readonly #sinceMs = new WeakMap<Operation, number>();
  #cancelledMs: number | undefined;

  constructor(
    private readonly attachment: Attachment,
    private readonly open: ReadonlyMap<string, Operation>,
    private readonly waits: Waits,
  ) {}

  /** Returns a test for the steps and children whose race a wait is about to decide. It is valid until the next await. */
  outrun(nowMs: number): (work: Operation) => boolean {
    let closing: ReadonlySet<Readers> | undefined;
    return ({ readers, started }) => {
      const races = started === undefined ? readers.openRaces : [];
      if (races.length === 0) return false;
      closing ??= new Set(
        this.open
          .values()
          .filter((one) => !one.isHeld && this.waits.isDue(one, nowMs))
          .flatMap((wait) => wait.readers.openRaces),
      );
      return !closing.isDisjointFrom(new Set(races));
    };
  }

  defersSignal(wait: Operation, nowMs: number): boolean {
    const races = new Set(wait.readers.openRaces);
    if (races.size === 0) return false;
    if (!this.#irreversible().some((step) => step.readers.openRaces.some((race) => races.has(race)))) return false;
    return this.#waitsFrom(
      getOrInsert(this.#sinceMs, wait, () => nowMs),
      nowMs,
    );
  }

  /** @param unlaunched The operations that this execution has yet to start. A cancellation starts none of them. */
  defersCancellation(unlaunched: ReadonlySet<Operation>): boolean {
    const { port } = this.attachment;
    // The owner of a cancelled child or workflow step expects it to compensate, and would not use its result.
    if (port.isInSaga === true || isChildRunId(port.runId)) return false;
    if (this.#irreversible().every((step) => unlaunched.has(step))) return false;
    const nowMs = port.nowMs();
    this.isOverdue = !this.#waitsFrom((this.#cancelledMs ??= nowMs), nowMs);
    return !this.isOverdue;
  }

  #irreversible(): IteratorObject<Operation> {
    return this.open.values().filter(({ isInFlight, hasUndo }) => isInFlight && !hasUndo);
  }

  #waitsFrom(sinceMs: number, nowMs: number): boolean {
    const untilMs = sinceMs + finishingMs(this.attachment.options.abortGraceMs);
    if (nowMs < untilMs) this.untilMs = untilMs;
    return nowMs < untilMs;
  }
}
