import { MessagePackReader } from '../../codec/message-pack-reader.js';

/** MessagePack leaves this type byte unused. */
const NEVER_USED = 0xc1;

const isMap = (code: number): boolean => (code & 0xf0) === 0x80 || code === 0xde || code === 0xdf;
const isArray = (code: number): boolean => (code & 0xf0) === 0x90 || code === 0xdc || code === 0xdd;
const isString = (code: number): boolean => (code & 0xe0) === 0xa0 || (code >= 0xd9 && code <= 0xdb);

/**
 * Validates MessagePack before it is decoded. The input must be exactly one complete value within the depth limit, with
 * string keys and no extension types. Declared sizes must fit in the input, so that a short frame cannot cause a large
 * allocation. Returns the first error, or undefined.
 */
export function findMalformedMsgpack(bytes: Uint8Array, maxDepth = 64): string | undefined {
  const reader = new MessagePackReader(bytes);
  try {
    checkValue(reader, bytes, maxDepth);
  } catch (error) {
    return `byte ${Math.min(reader.at, bytes.length)}: ${(error as RangeError).message}`;
  }
  return reader.at === bytes.length ? undefined : `byte ${reader.at}: more than one value`;
}

function checkValue(reader: MessagePackReader, bytes: Uint8Array, depthLeft: number): void {
  const code = bytes[reader.at] ?? 0;
  const count = reader.enter();
  if (code === NEVER_USED) throw new RangeError('not a type of plain data');
  if (depthLeft === 0 && (isMap(code) || isArray(code))) throw new RangeError('nested too deeply');
  if (reader.at + count > bytes.length) throw new RangeError('ends too early');
  for (let index = 0; index < count; index++) {
    const isKey = index % 2 === 0 && isMap(code);
    if (isKey && !isString(bytes[reader.at] ?? 0)) throw new RangeError('a key is not a string');
    checkValue(reader, bytes, depthLeft - 1);
  }
}
