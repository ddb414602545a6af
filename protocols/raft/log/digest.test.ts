import { expect, it } from 'vitest';
import type { Plain } from '../../../runtime/schema/data.js';
import { Digest, digestedBytes } from './digest.js';

it.each([
  ['', 479811942859877],
  ['é', 5015298850905946],
  ['😀', 3114316029914251],
])('a long string that ends in %j has the same digest as in 0.1.0', (end, expected) => {
  const digest = new Digest();
  digest.text('scheduler/'.repeat(500) + end);
  expect([digest.value(), digest.bytes]).toEqual([expected, 5_002 + end.length]);
});

it('strings that share a buffer have the same digest as in 0.4.0', () => {
  const digest = new Digest();
  digest.plain(['a'.repeat(900), 'b'.repeat(600), `${'c'.repeat(600)}é`, 'd'.repeat(2_000)]);
  expect(digest.value()).toBe(6275696334729748);
});

const hashOfWords = (value: Plain): number => {
  const digest = new Digest(0, true);
  digest.plain(value);
  return digest.value();
};

it('the digest by words is stable, because members compare it', () => {
  expect(hashOfWords(['a'.repeat(903), `${'c'.repeat(600)}é😀`, 'short'])).toBe(2022351393458086);
});

it.each(['a', 'é'])('the digest by words depends on every character of a string of %j', (letter) => {
  const text = letter.repeat(515);
  const changed = Array.from(text, (_, at) => `${text.slice(0, at)}b${text.slice(at + 1)}`);
  expect(new Set([text, ...changed].map(hashOfWords)).size).toBe(516);
});

it('the digest by words counts the same size', () => {
  const digest = new Digest(0, true);
  digest.plain('é'.repeat(1_000));
  expect(digest.bytes).toBe(digestedBytes('é'.repeat(1_000)));
});
