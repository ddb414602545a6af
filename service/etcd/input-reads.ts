import type { Operation } from '../../protocols/coordinator/index.js';
import { estimatedBytes } from '../../runtime/codec/message-pack-size.js';
import { KEYS } from '../../scheduler/store/index.js';
import type { CountedReading } from './long-ranges.js';

const IN_FLIGHT_BYTES = 4_000_000;
/** Until a response shows otherwise, every input is assumed to have the maximum size. */
const ASSUMED_BYTES = 1_000_000;
/** Each smaller response lowers the expected size by this factor. */
const DECAY = 0.8;

/**
 * Bounds the bytes in flight of the reads that fetch a run's input. Without a bound, a burst of them would share the
 * connection, time out together and be retried forever.
 */
export class InputReads {
  /** By operations, oldest first. A retry joins the identical read that still waits, and so keeps its position. */
  readonly #waiting = new Map<string, { readonly reading: Promise<CountedReading>; readonly send: () => void }>();
  #inFlight = 0;
  #expectedBytes = ASSUMED_BYTES;

  constructor(private readonly ask: (operations: readonly Operation[]) => Promise<CountedReading>) {}

  read(operations: readonly Operation[]): Promise<CountedReading> {
    if (!operations.some((one) => one.kind === 'get' && one.key.includes(KEYS.inputs))) return this.ask(operations);
    const id = JSON.stringify(operations);
    const earlier = this.#waiting.get(id);
    if (earlier !== undefined) return earlier.reading;
    let send!: () => void;
    const reading = new Promise<CountedReading>((resolve) => (send = () => resolve(this.#send(operations))));
    this.#waiting.set(id, { reading, send });
    this.#proceed();
    return reading;
  }

  #proceed(): void {
    for (const [id, { send }] of this.#waiting) {
      if (this.#inFlight * this.#expectedBytes >= IN_FLIGHT_BYTES) return;
      this.#waiting.delete(id);
      send();
    }
    if (this.#inFlight === 0) this.#expectedBytes = ASSUMED_BYTES;
  }

  async #send(operations: readonly Operation[]): Promise<CountedReading> {
    this.#inFlight++;
    try {
      const reading = await this.ask(operations);
      this.#expectedBytes = Math.max(estimatedBytes(reading.results), DECAY * this.#expectedBytes);
      return reading;
    } finally {
      this.#inFlight--;
      this.#proceed();
    }
  }
}
