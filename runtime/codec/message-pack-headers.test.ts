import { describe, expect, it } from 'vitest';
import type { Plain } from '../schema/data.js';
import { largeBytesHead, listHead, objectHead, MessagePackWriter } from './message-pack-writer.js';

const writer = new MessagePackWriter();
const headerOf = (value: Plain, head: Uint8Array): Uint8Array => writer.encode(value).slice(0, head.length);

describe('a header matches the start of the full encoding', () => {
  it.each([0, 1, 15, 16, 0xffff, 0x1_0000])('a list of %i', (length) => {
    const head = listHead(length);
    expect(head).toEqual(headerOf(Array<Plain>(length).fill(null), head));
  });

  it.each([0, 1, 300])('an object of %i fields', (fields) => {
    const head = objectHead(fields);
    const object = Object.fromEntries(Array.from({ length: fields }, (_, n) => [`f${n}`, n]));
    expect(head).toEqual(headerOf(object, head));
  });

  it('large bytes', () => {
    const head = largeBytesHead(0x1_2345);
    expect(head).toEqual(headerOf(new Uint8Array(0x1_2345), head));
  });
});
