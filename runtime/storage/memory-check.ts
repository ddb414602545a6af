import { DiskError, type Disk } from '../ports.js';
import { RecordCodec } from './format/record-codec.js';

/** A smaller log is not the reason why memory is short. */
const UNCHECKED_BYTES = 8 * 1024 * 1024;
const CHECK_EVERY_BYTES = 512 * 1024;

export class OutOfMemory extends DiskError {}

/** The codec for recovery. It throws OutOfMemory before the decoded records exhaust the host's memory. */
export class MemoryCheckingCodec extends RecordCodec {
  #uncheckedBytes = UNCHECKED_BYTES;

  constructor(private readonly disk: Disk) {
    super();
  }

  override decode(payload: Uint8Array): ReturnType<RecordCodec['decode']> {
    if ((this.#uncheckedBytes -= payload.length) < 0) {
      this.#uncheckedBytes = CHECK_EVERY_BYTES;
      const shortage = this.disk.checkMemory?.();
      if (shortage !== undefined) throw new OutOfMemory('io', shortage);
    }
    return super.decode(payload);
  }
}
