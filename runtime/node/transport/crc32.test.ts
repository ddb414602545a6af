import { crc32 as zlibCrc32 } from 'node:zlib';
import { expect, it } from 'vitest';
import { crc32 } from './frame.js';

it("equals zlib's checksum at every length", () => {
  const bytes = Uint8Array.from({ length: 200 }, (_, i) => i * 151);
  for (let length = 0; length <= bytes.length; length++)
    expect(crc32(bytes, length)).toBe(zlibCrc32(bytes.subarray(0, length)));
});
