import type { Envelope } from '../../actor/envelope.js';
import { MessagePackWriter } from '../../codec/message-pack-writer.js';
import { asPlain, type Plain } from '../../schema/data.js';

/**
 * Collects envelopes in the body of a `batch` frame. The body is a series of MessagePack values, seven for each
 * envelope: its route, `sequence`, `causeStep`, `lamport`, `correlation`, `stamp` and `message`. The route is an array of
 * the other six fields, or nil if they are those of the previous envelope.
 *
 * A batch of one envelope has the same size as the body of an `envelope` frame, so both have the same size limit.
 */
export class BatchWriter {
  readonly #writer = new MessagePackWriter();
  #last: Envelope | undefined;
  #count = 0;

  get count(): number {
    return this.#count;
  }

  get bytes(): number {
    return this.#writer.length;
  }

  /** Returns false, and adds nothing, if the envelope cannot be encoded or the body would exceed `bytesMax`. */
  add(e: Envelope, bytesMax: number): boolean {
    const route: Plain = isSameRoute(e, this.#last)
      ? null
      : [e.from, e.to, e.incarnation, e.toIncarnation, e.traceparent, e.schemaVersion];
    const values = [route, e.sequence, e.causeStep, e.lamport, e.correlation, e.stamp, asPlain(e.message)];
    if (!this.#writer.append(values, bytesMax)) return false;
    this.#last = e;
    this.#count++;
    return true;
  }

  /** Returns the body, and starts an empty one. */
  take(): Uint8Array {
    this.#last = undefined;
    this.#count = 0;
    return this.#writer.take();
  }
}

function isSameRoute(e: Envelope, last: Envelope | undefined): boolean {
  return (
    e.from === last?.from &&
    e.to === last.to &&
    e.incarnation === last.incarnation &&
    e.toIncarnation === last.toIncarnation &&
    e.traceparent === last.traceparent &&
    e.schemaVersion === last.schemaVersion
  );
}
