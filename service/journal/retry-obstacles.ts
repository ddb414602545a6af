import { listOf, NAME_IN_REPEAT } from '../../scheduler/retries/index.js';

/** In `repeat`, this sets `CutOptions.keepsValues`. */
export const SAME_VALUES = 'same:values';
/** In `repeat`, this sets `CutOptions.keepsSignals`. */
export const SAME_SIGNALS = 'same:signals';

/** A call or an unread signal that forbids the retry of a durable run. */
export interface Obstacle {
  /** Its name in `repeat`. */
  readonly name: string;
  readonly cause: 'effect' | 'signal' | 'earlySignal' | 'omittedSignal' | 'draw';
}

const LATE = 'came after the failure or after a compensated step';
const OBSTACLES: Readonly<Record<Obstacle['cause'], string>> = {
  effect: `${LATE}, and may have had an effect that was not undone; ${NAME_IN_REPEAT}`,
  signal: `${LATE}, and a signal from that time may be about work that was undone. Name each such signal in repeat, and send it again to the new run if it still applies. It can have the same key`,
  earlySignal: `came before work that was undone, and that may have reversed what a signal reports, such as a payment. To wait for a signal again, name it in repeat. If the others still apply, add "${SAME_SIGNALS}" to repeat`,
  omittedSignal:
    'did not fit in the archive. Name each such signal in repeat, and send it again to the new run if it still applies',
  draw: `came after a call of run.uuid() or run.random(), and so did work that was undone. If no service takes that value as the key of the undone work, add "${SAME_VALUES}" to repeat. Otherwise name these in repeat, which runs them again with a new value and new keys`,
};

export function describeObstacles(obstacles: readonly Obstacle[]): string {
  return [...Map.groupBy(obstacles, ({ cause }) => cause)]
    .map(([cause, some]) => `${listOf(some.map(({ name }) => name))} ${OBSTACLES[cause]}`)
    .join('. ');
}
