import { sha256 } from '@noble/hashes/sha2.js';
import { bytesToHex } from '@noble/hashes/utils.js';
import { isSubmissionKey } from './limits.js';

/*
 * Dedupe keys and limit keys become part of store keys, run ids, URLs and HTTP headers, which allow few characters. A
 * key with other characters is replaced by a hashed key on submission. Hashed keys are stored, so their format must
 * never change.
 */

/** The longest dedupe key or limit key that a user can give, in bytes of UTF-8. */
export const USER_KEY_BYTES = 1_024;
const READABLE_LENGTH = 40;
const HASH_BYTES = 16;

/** Returns the error message for a key that is too long. */
export function validateUserKey(key: string): string | undefined {
  let bytes = 0;
  for (const character of key) {
    const code = character.codePointAt(0)!;
    bytes += code < 0x80 ? 1 : code < 0x800 ? 2 : code < 0x1_0000 ? 3 : 4;
  }
  return bytes <= USER_KEY_BYTES
    ? undefined
    : `has ${bytes} bytes, and the limit is ${USER_KEY_BYTES}; use a hash of it`;
}

/** The key as the scheduler stores it. A key of letters, digits and `. _ : -` stays as it is, and so does ''. */
export function storedKey(key: string): string {
  return key === '' || isSubmissionKey(key) ? key : hashedKey(key);
}

/** A readable prefix, so that an operator can recognise the key, followed by a hash that makes it unique. */
export function hashedKey(key: string): string {
  const readable = key.replace(/[^A-Za-z0-9.-]+/g, '_').replace(/^[_.-]+/, '');
  const hash = hashOf(key);
  return readable === '' ? hash : `${readable.slice(0, READABLE_LENGTH)}-${hash}`;
}

/** A hash of 32 hexadecimal digits. */
export function hashOf(key: string): string {
  // Hashes UTF-16 code units, because UTF-8 maps all unpaired surrogates to the same bytes.
  const units = new Uint8Array(2 * key.length);
  for (let at = 0; at < units.length; at++) units[at] = key.charCodeAt(at >> 1) >> (8 * (at & 1));
  return bytesToHex(sha256(units).subarray(0, HASH_BYTES));
}
