/** A first-in, first-out buffer of bytes. It keeps the arrays that it is given, so the caller must not change them. */
export class ByteQueue {
  length = 0;
  private readonly chunks: Uint8Array[] = [];

  push(bytes: Uint8Array): void {
    if (bytes.length === 0) return;
    this.chunks.push(bytes);
    this.length += bytes.length;
  }

  copy(offset: number, count: number): Uint8Array {
    const result = new Uint8Array(count);
    let start = -offset;
    for (const chunk of this.chunks) {
      if (start >= count) break;
      if (start + chunk.length > 0) result.set(chunk.subarray(Math.max(0, -start), count - start), Math.max(0, start));
      start += chunk.length;
    }
    return result;
  }

  /** Removes up to `count` bytes from the front. */
  drop(count: number): void {
    const { chunks } = this;
    let left = Math.min(count, this.length);
    this.length -= left;
    let whole = 0;
    while (left > 0 && left >= chunks[whole]!.length) left -= chunks[whole++]!.length;
    chunks.splice(0, whole);
    if (left > 0) chunks[0] = chunks[0]!.subarray(left);
  }
}
