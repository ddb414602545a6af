import type { Random } from '../../../runtime/ports.js';
import { randomStream } from '../../../runtime/random.js';
import { builtInTagOf } from '../../../runtime/schema/lost-contents.js';
import type { Digest } from '../log/digest.js';

const SAMPLE_VALUES = 200_000;

/**
 * Hashes a part of a state that is too large to hash in one turn. The walk is depth first, and enters each object at a
 * position that depends on `seed`. So equal states give equal samples, and other seeds cover other parts.
 */
export function hashSample(digest: Digest, state: unknown, seed: number): void {
  const random = randomStream(`${seed}/state-sample`);
  const seen = new Set<object>();
  const stack: Iterator<unknown, void>[] = [[state].values()];
  for (let count = 0; count < SAMPLE_VALUES && stack.length > 0;) {
    const { done, value } = stack.at(-1)!.next();
    if (done === true) {
      stack.pop();
      continue;
    }
    count++;
    if (typeof value !== 'object' || value === null) digest.text(String(value));
    else if (!seen.has(value)) {
      seen.add(value);
      if (ArrayBuffer.isView(value)) digest.plain(new Uint8Array(value.buffer, value.byteOffset, value.byteLength));
      else stack.push(contentsOf(value, random));
    }
  }
}

function* contentsOf(object: object, random: Random): Generator<unknown, void> {
  const kind = builtInTagOf(object);
  if (Array.isArray(object)) yield* rotated(object, random);
  else if (kind === 'Date') yield object.valueOf();
  else if (kind === 'Set') yield* rotated([...(object as Set<unknown>)], random);
  else if (kind === 'Map') {
    const map = object as Map<unknown, unknown>;
    for (const key of rotated([...map.keys()], random)) yield* [key, map.get(key)];
  } else for (const key of rotated(Object.keys(object), random)) yield* [key, Reflect.get(object, key)];
}

/** Yields all items, starting at a random one. */
function* rotated<Item>(items: readonly Item[], random: Random): Generator<Item, void> {
  const start = random.between(0, items.length);
  for (let offset = 0; offset < items.length; offset++) yield items[(start + offset) % items.length]!;
}
