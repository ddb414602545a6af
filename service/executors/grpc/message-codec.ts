import type { MapField, Type } from 'protobufjs';
import type { Libraries } from '../../packaging/grpc-libraries.js';
import { hasFields, unpackAny } from './validate-message.js';

/*
 * Converts between protobuf messages and JSON data. Any output of `decodeMessage` is valid input for `encodeMessage`.
 */

const JSON_FORM = Object.freeze({ longs: String, enums: String, bytes: String, defaults: true, json: true });

export function decodeMessage({ util }: Libraries['protobuf'], type: Type, bytes: Uint8Array): unknown {
  // protobufjs turns a 64-bit map key into eight characters, one for each byte. If they are all digits, nobody can tell
  // them from a decimal key. So for this call, it writes every key in decimal.
  const { longToHash } = util;
  util.longToHash = String;
  try {
    return JSON.parse(JSON.stringify(type.toObject(type.decode(bytes), JSON_FORM)));
  } finally {
    util.longToHash = longToHash;
  }
}

/** The message must have passed `validateMessage`. */
export function encodeMessage(type: Type, message: unknown): Buffer {
  return Buffer.from(type.encode(type.fromObject(withEncodableKeys(type, message) as object)).finish());
}

/** protobufjs encodes a boolean map key by its truthiness, so the string "false" must be converted first. */
function withEncodableKeys(declared: Type, message: unknown): unknown {
  if (!hasFields(message)) return message;
  const type = unpackAny(declared, message) ?? declared;
  const fields = Object.entries(message).map(([name, value]) => {
    const field = Object.hasOwn(type.fields, name) ? type.fields[name] : undefined;
    const inner = field?.resolvedType ?? undefined;
    const converted = (item: unknown): unknown =>
      inner === undefined || 'values' in inner ? item : withEncodableKeys(inner, item);
    if (field?.map !== true || !hasFields(value))
      return [name, Array.isArray(value) ? value.map(converted) : converted(value)];
    const { keyType } = field as unknown as MapField;
    const entries = Object.entries(value).map(([key, item]) => [
      keyType === 'bool' && key === 'false' ? '' : key,
      converted(item),
    ]);
    return [name, Object.fromEntries(entries)];
  });
  return Object.fromEntries(fields);
}
