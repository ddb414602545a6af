import { crc32 as zlibCrc32 } from 'node:zlib';

/** For shorter inputs, the call into zlib costs more than the checksum. */
const ZLIB_FROM_BYTES = 96;
/** Reflected form of the polynomial of zlib's CRC-32. */
const POLYNOMIAL = 0xedb88320;

const TABLE = Int32Array.from({ length: 256 }, (_, byte) => {
  let crc = byte;
  for (let bit = 0; bit < 8; bit++) crc = (crc >>> 1) ^ (crc & 1 ? POLYNOMIAL : 0);
  return crc;
});

/** zlib's CRC-32 of the first `length` bytes. */
export function crc32(bytes: Uint8Array, length = bytes.length): number {
  if (length >= ZLIB_FROM_BYTES) return zlibCrc32(length === bytes.length ? bytes : bytes.subarray(0, length));
  let crc = -1;
  for (let at = 0; at < length; at++) crc = (crc >>> 8) ^ TABLE[(crc ^ bytes[at]!) & 0xff]!;
  return ~crc >>> 0;
}
