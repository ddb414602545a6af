import { Packr } from 'msgpackr';
import { asPlain, type Plain } from '../schema/data.js';
import type { Envelope } from '../actor/envelope.js';
import { MessagePackWriter, NotWritable } from './message-pack-writer.js';

/**
 * Encodes plain data as MessagePack. It does not use msgpackr's record extension, so each encoded value can be read on
 * its own. It never calls `toJSON`, because a field may have that name. Later calls do not change earlier results.
 */
export class PlainEncoder {
  /**
   * Tried first because it is faster. It cannot encode an object with more than 65,535 fields, in which case `encode`
   * falls back to msgpackr.
   */
  readonly #writer = new MessagePackWriter();
  #wide: Packr | undefined;

  /** Throws if the encoding would exceed the engine's maximum buffer size of about 2 GB, and may throw above `bytesMax`. */
  encode(value: Plain, bytesMax?: number): Uint8Array {
    try {
      return this.#writer.encode(value, bytesMax);
    } catch (error) {
      if (!(error instanceof NotWritable)) throw error;
      this.#wide ??= new Packr({ useRecords: false, useToJSON: false, variableMapSize: true });
      return this.#wide.pack(value);
    }
  }

  encodeEnvelope(e: Envelope, bytesMax?: number): Uint8Array {
    return this.encode(
      [
        e.from,
        e.to,
        e.incarnation,
        e.toIncarnation,
        e.sequence,
        e.causeStep,
        e.lamport,
        e.traceparent,
        e.schemaVersion,
        e.correlation,
        e.stamp,
        asPlain(e.message),
      ],
      bytesMax,
    );
  }

  /**
   * Encodes an envelope, or returns undefined if it is too large for a frame. The frame's one-byte `kind` field also
   * counts towards `maxFrameBytes`.
   */
  encodeForFrame(envelope: Envelope, maxFrameBytes: number): Uint8Array | undefined {
    try {
      const bytes = this.encodeEnvelope(envelope, maxFrameBytes);
      return bytes.length < maxFrameBytes ? bytes : undefined;
    } catch {
      // Actors can send only plain data, so encoding can fail only because the message is too large.
      return undefined;
    }
  }
}
