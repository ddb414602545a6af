const FIRST_BYTES = 1024;
/** A buffer that has grown beyond this size is released after use. */
const KEPT_BYTES = 1024 * 1024;
/** If at least this fraction of the buffer is used, the buffer itself is returned to the caller instead of a copy. */
const NEARLY_FULL = 31 / 32;

/**
 * Collects bytes in a growable, reusable buffer. It allocates few buffers, because V8 runs a full garbage collection
 * whenever buffer memory has grown by 64 MB.
 */
export class ByteWriter {
  protected bytes = new Uint8Array(0);
  /** The number of bytes written. */
  protected at = 0;

  /** Returns the written bytes. Later writes do not change them. */
  protected take(): Uint8Array {
    const { bytes, at } = this;
    const isGivenAway = at >= NEARLY_FULL * bytes.length;
    if (isGivenAway || bytes.length > KEPT_BYTES) this.bytes = new Uint8Array(0);
    return isGivenAway ? bytes.subarray(0, at) : bytes.slice(0, at);
  }

  /** Makes room for `count` more bytes. */
  protected reserve(count: number): void {
    const needed = this.at + count;
    if (needed <= this.bytes.length) return;
    const longer = new Uint8Array(Math.max(needed, 2 * this.bytes.length, FIRST_BYTES));
    longer.set(this.bytes.subarray(0, this.at));
    this.bytes = longer;
  }
}
