import type { IMapField, MapField, Type } from 'protobufjs';
import { hasFields, unpackAny } from './validate-message.js';

/*
 * Converts between protobuf messages and JSON data. Any output of `decodeMessage` is valid input for `encodeMessage`.
 */

const JSON_FORM = Object.freeze({ longs: String, enums: String, bytes: String, defaults: true, json: true });

export function decodeMessage(type: Type, bytes: Uint8Array): unknown {
  const message = type.toObject(type.decode(bytes), JSON_FORM);
  const isRaw = hasRawKeys(type.constructor as typeof Type);
  return JSON.parse(JSON.stringify(isRaw ? withMapKeys(type, message, decodedKey) : message));
}

const rawKeysByLibrary = new WeakMap<typeof Type, boolean>();

/**
 * Whether this protobufjs returns a 64-bit map key as eight characters, one for each byte. Newer versions return decimal
 * digits. A key such as "12345678" could be either, so this decodes a known one.
 */
function hasRawKeys(library: typeof Type): boolean {
  if (!rawKeysByLibrary.has(library)) {
    const map: IMapField = { id: 1, keyType: 'int64', type: 'bool' };
    const probe = library.fromJSON('Probe', { fields: { map } });
    const decoded = probe.toObject(probe.decode(probe.encode({ map: { 1: true } }).finish()), JSON_FORM);
    rawKeysByLibrary.set(library, !('1' in decoded['map']));
  }
  return rawKeysByLibrary.get(library)!;
}

/** The message must have passed `validateMessage`. */
export function encodeMessage(type: Type, message: unknown): Buffer {
  return Buffer.from(type.encode(type.fromObject(withMapKeys(type, message, keyToEncode) as object)).finish());
}

/** Converts a raw 64-bit map key to decimal digits. */
function decodedKey(keyType: string, key: string): string {
  if (!keyType.endsWith('64') || key.length !== 8) return key;
  const bytes = Buffer.from(key, 'latin1');
  return String(/^(uint|fixed)/.test(keyType) ? bytes.readBigUInt64LE() : bytes.readBigInt64LE());
}

/** protobufjs encodes a boolean map key by its truthiness, so the string "false" must be converted first. */
function keyToEncode(keyType: string, key: string): string {
  return keyType === 'bool' && key === 'false' ? '' : key;
}

function withMapKeys(declared: Type, message: unknown, convert: (keyType: string, key: string) => string): unknown {
  if (!hasFields(message)) return message;
  const type = unpackAny(declared, message) ?? declared;
  const fields = Object.entries(message).map(([name, value]) => {
    const field = Object.hasOwn(type.fields, name) ? type.fields[name] : undefined;
    const inner = field?.resolvedType ?? undefined;
    const converted = (item: unknown): unknown =>
      inner === undefined || 'values' in inner ? item : withMapKeys(inner, item, convert);
    if (field?.map !== true || !hasFields(value))
      return [name, Array.isArray(value) ? value.map(converted) : converted(value)];
    const { keyType } = field as unknown as MapField;
    const entries = Object.entries(value).map(([key, item]) => [convert(keyType, key), converted(item)]);
    return [name, Object.fromEntries(entries)];
  });
  return Object.fromEntries(fields);
}
