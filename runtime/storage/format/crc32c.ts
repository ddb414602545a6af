/** Reflected form of the Castagnoli polynomial. */
const POLYNOMIAL = 0x82f63b78;

/** Slicing-by-16: table k holds the effect of a byte that is followed by k more bytes. */
function buildTables(): Int32Array {
  const tables = new Int32Array(16 * 256);
  for (let byte = 0; byte < 256; byte++) {
    let crc = byte;
    for (let bit = 0; bit < 8; bit++) crc = (crc >>> 1) ^ (crc & 1 ? POLYNOMIAL : 0);
    tables[byte] = crc;
  }
  for (let byte = 0; byte < 256; byte++) {
    for (let k = 1; k < 16; k++) {
      const before = tables[(k - 1) * 256 + byte]!;
      tables[k * 256 + byte] = (before >>> 8) ^ tables[before & 0xff]!;
    }
  }
  return tables;
}

const TABLES: ArrayLike<number> = buildTables();

/** For shorter inputs, creating a DataView costs more than it saves. */
const VIEWED_FROM_BYTES = 96;

/**
 * The CRC-32C (RFC 3720, appendix B.4) of `bytes[start .. end-1]`, as a uint32. `seed` is the CRC of the preceding
 * bytes.
 */
export function crc32c(bytes: Uint8Array, start = 0, end: number = bytes.length, seed = 0): number {
  const sliced = end - start > VIEWED_FROM_BYTES ? (end - start) & ~15 : 0;
  let crc = sliced === 0 ? ~seed : addSlices(~seed, new DataView(bytes.buffer, bytes.byteOffset + start, sliced));
  for (let at = start + sliced; at < end; at++) crc = (crc >>> 8) ^ TABLES[(crc ^ bytes[at]!) & 0xff]!;
  return ~crc >>> 0;
}

function addSlices(before: number, view: DataView): number {
  let crc = before;
  for (let at = 0, end = view.byteLength; at < end; at += 16) {
    // The word that depends on `crc` comes last, so that the processor can look up the others in advance.
    crc =
      effectOf(view.getInt32(at + 12, true), 0) ^
      effectOf(view.getInt32(at + 8, true), 4) ^
      effectOf(view.getInt32(at + 4, true), 8) ^
      effectOf(view.getInt32(at, true) ^ crc, 12);
  }
  return crc;
}

/** The effect of a little-endian word that is followed by `bytesAfter` more bytes. */
function effectOf(word: number, bytesAfter: number): number {
  const table = 256 * bytesAfter;
  return (
    TABLES[table + (word >>> 24)]! ^
    TABLES[table + 256 + ((word >>> 16) & 0xff)]! ^
    TABLES[table + 512 + ((word >>> 8) & 0xff)]! ^
    TABLES[table + 768 + (word & 0xff)]!
  );
}

/** Combines the CRCs of two byte ranges into the CRC of their concatenation. */
export function joinedCrc32c(first: number, second: number, secondLength: number): number {
  let shifted = first;
  // In reflected form, the highest bit represents 1. So this is x^8, a shift by one byte.
  let shift = 0x0080_0000;
  for (let bytes = secondLength; bytes > 0; bytes >>>= 1) {
    if (bytes & 1) shifted = product(shifted, shift);
    shift = product(shift, shift);
  }
  return (shifted ^ second) >>> 0;
}

/** Multiplies two polynomials over GF(2) in reflected form, modulo the CRC polynomial. */
function product(left: number, right: number): number {
  let sum = 0;
  for (let bits = left | 0, term = right | 0; bits !== 0; bits <<= 1) {
    sum ^= term & (bits >> 31);
    term = (term >>> 1) ^ (POLYNOMIAL & -(term & 1));
  }
  return sum;
}
