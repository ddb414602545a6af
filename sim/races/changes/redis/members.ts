// Turns the value of a Redis key into *members*, so that keys can be compared like tables. A member is the value of one row. A
// string or a hash is one member. A list, a set, a sorted set or a stream has one for each item.
//
// Some members are *markers*, which stand for a fact about the key and not for an item. A marker has a column whose name is in
// parentheses, such as `(last entry)` or `(group)`. Keys and values arrive as Latin-1 strings, because they may be binary.
import { Buffer, isUtf8 } from 'node:buffer';
import { hash } from 'node:crypto';
import { itemAt } from '../../../../runtime/collections/lists.js';
import { POSITION } from '../change-log.js';

type StreamEntry = readonly [id: string, fields: readonly string[]];
type Pending = readonly [id: string, consumer: string, idleMs: number, deliveries: number];
type Group = readonly [
  name: string,
  lastDeliveredId: string,
  consumers: readonly string[],
  pending: readonly Pending[],
];
/** As `entries.ts` reads a stream. `idempotence` has the settings and the count of its idempotent writes, if Redis has them. */
type Stream = readonly [
  entries: readonly StreamEntry[],
  lastId: string,
  groups: readonly Group[],
  idempotence: readonly number[],
];

/** A stream's generated ids start with the current time. An id that is older than this was chosen by the application. */
const RUN_MS_MAX = 86_400_000;
const LAST_ENTRY = '(last entry)';
const HYPERLOGLOG = { headerBytes: 16, registers: 16_384, denseBits: 6 };

/** Returns undefined for a type that is not known, such as that of a module. */
export function membersOf(type: string, contents: unknown, nowMs: number): readonly object[] | undefined {
  if (type === 'string' || type === 'ReJSON-RL') return [stringMember(contents as string)];
  if (type === 'hash') return [Object.fromEntries(pairsOf(contents))];
  if (type === 'zset') return pairsOf(contents).map(([value, score]) => ({ value, score }));
  if (type === 'set' || type === 'list') return (contents as string[]).map((value) => ({ value: decoded(value) }));
  return type === 'stream' ? streamMembers(contents as Stream, nowMs) : undefined;
}

/** Whether the order of a key's members counts. The consumers of a stream's group may handle its entries in any order. */
export function isOrdered(type: string, contents: unknown): boolean {
  return type === 'list' || (type === 'stream' && (contents as Stream)[2].length === 0);
}

/**
 * Adds its index to each member that was added or removed. A member that has kept its order stays as it is, and so cancels out. From
 * `[a]` to `[b, a]`, only `b` gets an index.
 */
export function withPositions(before: readonly object[], after: readonly object[]): [object[], object[]] {
  const oldTexts = before.map((member) => JSON.stringify(member));
  const lastIndexes = new Map(oldTexts.map((text, index) => [text, index]));
  const kept = new Set<number>();
  let next = 0;
  const current = after.map((member, index) => {
    const text = JSON.stringify(member);
    if (LAST_ENTRY in member) return member;
    if ((lastIndexes.get(text) ?? -1) < next) return { ...member, [POSITION]: index };
    next = oldTexts.indexOf(text, next) + 1;
    kept.add(next - 1);
    return member;
  });
  const old = before.map((member, index) =>
    kept.has(index) || LAST_ENTRY in member ? member : { ...member, [POSITION]: index },
  );
  return [old, current];
}

/** Turns a Latin-1 string from Redis into readable text: UTF-8 if it is valid, and otherwise hex. */
export function decoded(text: string): string {
  const bytes = Buffer.from(text, 'latin1');
  return bytes.toString(isUtf8(bytes) ? 'utf8' : 'hex');
}

/** Decodes a flat reply such as `[field, value, field, value]` into pairs. */
export function pairsOf(contents: unknown): readonly (readonly [string, string])[] {
  const words = (contents as string[]).map(decoded);
  return words.flatMap((word, index) => (index % 2 === 0 ? [[word, itemAt(words, index + 1)] as const] : []));
}

/** A HyperLogLog also stores its last count, and has two encodings. Only its registers are data. */
function stringMember(text: string): object {
  if (!/^HYLL[^]\0{3}[^]{9}/.test(text)) return { value: decoded(text) };
  const body = Buffer.from(text.slice(HYPERLOGLOG.headerBytes), 'latin1');
  const registers = text.charCodeAt(4) === 0 ? denseRegisters(body) : sparseRegisters(body);
  return { '(HyperLogLog)': hash('sha256', registers).slice(0, 16) };
}

function denseRegisters(body: Buffer): Uint8Array {
  return Uint8Array.from({ length: HYPERLOGLOG.registers }, (_, index) => {
    const bit = index * HYPERLOGLOG.denseBits;
    const word = (body[bit >> 3] ?? 0) | ((body[(bit >> 3) + 1] ?? 0) << 8);
    return (word >> (bit & 7)) & 0x3f;
  });
}

/** `00xxxxxx` and `01xxxxxx xxxxxxxx` are runs of zeros, and `1vvvvvxx` is a run of a value. Each number is stored less 1. */
function sparseRegisters(body: Buffer): Uint8Array {
  const registers = new Uint8Array(HYPERLOGLOG.registers);
  let index = 0;
  for (let at = 0; at < body.length; at++) {
    const code = body.readUInt8(at);
    if (code >= 0x80) registers.fill(((code >> 2) & 0x1f) + 1, index, (index += (code & 3) + 1));
    else index += (code < 0x40 ? code : ((code & 0x3f) << 8) | (body[++at] ?? 0)) + 1;
  }
  return registers;
}

/** An id that Redis has generated only says when its entry was added, so entries are told apart by their fields. */
function streamMembers([entries, lastId, groups, idempotence]: Stream, nowMs: number): readonly object[] {
  /** The column `(id)` if the application chose the id, and no column if Redis generated it. */
  const idColumn = (id: string): object => {
    const ageMs = nowMs - Number.parseInt(id);
    return ageMs > -1000 && ageMs < RUN_MS_MAX ? {} : { '(id)': id };
  };
  const byId = new Map(
    entries.map(([id, fields]) => [id, { ...Object.fromEntries(pairsOf(fields)), ...idColumn(id) }]),
  );
  const ofGroups = groups.flatMap(([name, lastDeliveredId, consumers, pending]) => {
    const group = { '(group)': decoded(name) };
    return [
      group,
      ...consumers.map((consumer) => ({ ...group, consumer: decoded(consumer) })),
      ...entries.filter(([id]) => isLater(id, lastDeliveredId)).map(([id]) => ({ ...group, unread: byId.get(id) })),
      ...pending.map(([id, consumer, , deliveries]) => ({
        ...group,
        pending: byId.get(id) ?? null,
        consumer: decoded(consumer),
        deliveries,
      })),
    ];
  });
  return [
    ...byId.values(),
    { [LAST_ENTRY]: idColumn(lastId), ...(idempotence.length > 0 && { idempotence }) },
    ...ofGroups,
  ];
}

function isLater(id: string, other: string): boolean {
  const padded = (text: string): string => text.replace(/\d+/g, (number) => number.padStart(20, '0'));
  return padded(id) > padded(other);
}
