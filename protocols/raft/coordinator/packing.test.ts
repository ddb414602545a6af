import { expect, it } from 'vitest';
import type { Plain } from '../../../runtime/schema/data.js';
import { RecordCodec } from '../../../runtime/storage/format/record-codec.js';
import { replicatedStore } from '../../replicated-store/index.js';
import { imageOfStore } from '../../store/index.js';
import { CoordinatorUnderTest } from './coordinator-under-test.fixture.js';

it('packs the log and the snapshot, and gives clients unpacked results', () => {
  const member = new CoordinatorUnderTest().lead();
  const write = (key: string, value: Plain): unknown =>
    member.ask({
      type: 'txn',
      requestId: key,
      compare: [],
      then: [{ kind: 'put', key, value, leaseId: '' }],
      else: [],
    });
  write('b', 1);
  const done = [{ type: 'txn-done', requestId: 'a', succeeded: true, revision: 2, results: [{ kind: 'put' }] }];
  expect([write('a', 1), write('a', 1)]).toMatchObject([done, done]);
  expect(member.raft.log.entries.at(-1)?.command).toMatchObject({ kind: 'packed-txn' });

  const machine = replicatedStore();
  const image = machine.toImage!(member.store) as { readonly entries: readonly Plain[] };
  expect(image.entries.map(Array.isArray)).toEqual([true, true]);
  expect(imageOfStore(machine.ofImage!(image))).toEqual(imageOfStore(member.store));
  expect(imageOfStore(machine.ofImage!(imageOfStore(member.store)))).toEqual(imageOfStore(member.store));
  machine.inParts!.begin(member.store);
  write('later', 1);
  const items = machine.inParts!.next(member.store, 10);
  expect('encoded' in items ? new RecordCodec().decodePlain(items.encoded) : items).toEqual(image.entries);
});
