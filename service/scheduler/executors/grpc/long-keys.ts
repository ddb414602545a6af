import type { MapField, Type } from 'protobufjs';
import { hasFields } from './request-fault.js';

/** The library leaves the 64-bit keys of a map as eight characters, one for each byte. This writes them as numbers. */
export function withReadableKeys(type: Type, message: unknown): unknown {
  if (!hasFields(message)) return message;
  const fields = Object.entries(message).map(([name, value]) => {
    const field = Object.hasOwn(type.fields, name) ? type.fields[name] : undefined;
    const inner = field?.resolvedType ?? undefined;
    const readable = (item: unknown) =>
      inner === undefined || 'values' in inner ? item : withReadableKeys(inner, item);
    if (field?.map !== true || !hasFields(value))
      return [name, Array.isArray(value) ? value.map(readable) : readable(value)];
    const { keyType } = field as unknown as MapField;
    return [
      name,
      Object.fromEntries(Object.entries(value).map(([key, item]) => [keyOf(keyType, key), readable(item)])),
    ];
  });
  return Object.fromEntries(fields);
}

function keyOf(keyType: string, key: string): string {
  if (!keyType.endsWith('64') || /^-?\d+$/.test(key)) return key;
  const bytes = Buffer.from(key, 'latin1');
  return String(/^(uint|fixed)/.test(keyType) ? bytes.readBigUInt64LE() : bytes.readBigInt64LE());
}
