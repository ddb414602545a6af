import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import type { Plain } from '../../../runtime/schema/data.js';
import { RecordCodec } from '../../../runtime/storage/format/record-codec.js';
import { pageOf } from '../data/pages.js';
import { skimPage } from './skimmed-page.js';

const revision = fc.oneof(fc.nat(300), fc.nat(), fc.maxSafeNat());
const value: fc.Arbitrary<Plain> = fc.oneof(
  fc.string({ unit: 'grapheme', maxLength: 300 }),
  fc.array(fc.record({ n: fc.integer(), bytes: fc.uint8Array() }, { noNullPrototype: true })),
);
const entry = fc
  .record({ key: fc.string({ maxLength: 300, size: 'max' }), value, createRevision: revision, version: fc.nat(1) })
  .map((one) => ({ ...one, modRevision: one.createRevision + one.version, version: one.version + 1, leaseId: '' }));

it('builds the same page as decoding does', async () => {
  await fc.assert(
    fc.property(fc.array(entry, { minLength: 1, maxLength: 20 }), (entries) => {
      const page = pageOf(entries);
      expect(skimPage(page.bytes)).toEqual(page);
    }),
  );
});

it('returns undefined for lists that need the decoder', () => {
  const usual = { key: 'a', value: 1, createRevision: 1, modRevision: 1, version: 1, leaseId: '' };
  expect(skimPage(pageOf([usual, { ...usual, key: 'ü' }]).bytes)).toBeUndefined();
  expect(skimPage(pageOf([usual, { ...usual, key: 'b', leaseId: 'l' }]).bytes)).toBeUndefined();
  for (const unpacked of [[], [usual]]) expect(skimPage(new RecordCodec().encodePlain(unpacked))).toBeUndefined();
});
