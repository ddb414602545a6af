import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import type { Plain } from '../../../runtime/schema/data.js';
import { RecordCodec } from '../../../runtime/storage/format/record-codec.js';
import { replicatedStore } from '../../replicated-store/index.js';
import { emptyStore, type Store } from '../../store/index.js';
import type { AnyStateMachine } from '../machine.js';
import { noSessions } from '../sessions/sessions.js';
import type { Replica } from '../state.js';
import { wholeOf } from './image-in-parts.js';
import { startImage, continueImage } from './image-writing.js';
import { imageWithoutMachine, makeSnapshot, replicaOf } from './snapshot.js';

const machine = replicatedStore();
const head = { index: 1, term: 1, prefixHash: 0, configurationIndex: 0, configuration: { voters: ['n1'] } as never };

const value: fc.Arbitrary<Plain> = fc.oneof(
  fc.integer(),
  fc.string({ unit: 'grapheme', maxLength: 300 }),
  fc.uint8Array({ maxLength: 300 }),
  fc.record({
    name: fc.string(),
    items: fc.array(fc.double({ noNaN: true, noDefaultInfinity: true }).map((n) => n + 0)),
  }),
);

function put(store: Store, key: string, value: Plain): Plain {
  const then = [{ kind: 'put', key, value, leaseId: '' }];
  return machine.apply(store, { kind: 'txn', requestId: '', compare: [], then, else: [] }, 1).result;
}

it('produces the same bytes as a single-pass encoding while commands are applied', async () => {
  await fc.assert(
    fc.property(
      fc.array(fc.tuple(fc.string({ minLength: 1, maxLength: 20 }), value), { maxLength: 80 }),
      fc.integer({ min: 1, max: 3000 }),
      fc.iterator(fc.boolean()),
      (entries, stepBytes, timeIsOver) => {
        const store = emptyStore();
        const requests: Replica['requests'] = new Map();
        for (const [n, [key, content]] of entries.entries()) {
          requests.set(`r${n}`, { index: n, result: put(store, key, content) });
        }
        const replica: Replica = { machine: store, requests, sessions: noSessions(), stateHash: 7 };
        const { image: whole } = makeSnapshot(machine, replica, head);
        const started = machine.inParts!.begin(store);
        const writing = startImage(
          started.image,
          { name: started.list, length: started.length },
          imageWithoutMachine(replica),
        );
        let steps = 0;
        while (!continueImage(writing, machine, store, stepBytes, () => timeIsOver.next().value === true)) {
          put(store, entries[steps % entries.length]?.[0] ?? 'a', steps);
          put(store, `new-${steps}`, steps);
          requests.set(`later-${steps}`, { index: steps, result: null });
          steps += 1;
        }
        machine.inParts!.end(store);
        const image = { image: Buffer.concat(writing.pieces.flat()), ...writing.shared };
        expect(Buffer.concat(wholeOf(image).pieces).equals(whole)).toBe(true);
        expect(writing.size + (writing.shared?.size ?? 0)).toBe(whole.length);
      },
    ),
    { numRuns: 300 },
  );
});

it('keeps its steps short when a list of large items follows one of small items', () => {
  const light = Array.from({ length: 1_000 }, (_, n) => n);
  const heavy = Array.from({ length: 100 }, () => 'x'.repeat(30_000));
  const writing = startImage({ entries: [] }, { name: 'entries', length: 0 }, { light, heavy });
  while (!continueImage(writing, machine, emptyStore(), 100_000));
  expect(Math.max(...writing.pieces.map((step) => Buffer.concat(step).length))).toBeLessThan(131_000);
});

it('keeps its steps short when the items of one list become large', async () => {
  const heavy = 'x'.repeat(300_000);
  await fc.assert(
    fc.property(fc.integer({ min: 0, max: 300 }), (light) => {
      const history = Array.from({ length: light + 30 }, (_, n) => (n < light ? n : { events: [heavy] }));
      const writing = startImage({ entries: [] }, { name: 'entries', length: 0 }, { history });
      while (!continueImage(writing, machine, emptyStore(), 100_000));
      expect(Math.max(...writing.pieces.map((step) => Buffer.concat(step).length))).toBeLessThan(1_400_000);
      const whole = new RecordCodec().encodePlain({ machine: { entries: [] }, history });
      expect(Buffer.concat(writing.pieces.flat()).equals(whole)).toBe(true);
    }),
    { numRuns: 10 },
  );
});

it('a store is restored in pages and encodes to the same bytes', () => {
  const store = emptyStore();
  for (let n = 0; n < 300; n++) put(store, `key-${n}`, [n, 'ü', Uint8Array.of(n)]);
  const snapshot = makeSnapshot(
    machine,
    { machine: store, requests: new Map(), sessions: noSessions(), stateHash: 7 },
    head,
  );
  const replica = replicaOf(machine, snapshot)!;
  expect((replica.machine as Store).pages.size).toBe(3);
  const started = machine.inParts!.begin(replica.machine as Store);
  const writing = startImage(
    started.image,
    { name: started.list, length: started.length },
    imageWithoutMachine(replica),
  );
  while (!continueImage(writing, machine, replica.machine, 1_000));
  const image = { image: Buffer.concat(writing.pieces.flat()), ...writing.shared };
  expect(Buffer.concat(wholeOf(image).pieces).equals(snapshot.image)).toBe(true);
  expect(writing.shared).toBeDefined();
  expect(replicaOf(machine, { ...snapshot, image: snapshot.image.subarray(0, 2_000) })).toBeUndefined();
});

it('ends a step when time runs out, but always makes progress', () => {
  const items = Array.from({ length: 100 }, (_, n) => n);
  const writing = startImage({ entries: [] }, { name: 'entries', length: 0 }, { items });
  while (!continueImage(writing, machine, emptyStore(), 100_000, () => true));
  expect(writing.pieces.length).toBeGreaterThan(items.length);
  expect(writing.pieces.filter((step) => Buffer.concat(step).length === 0)).toEqual([]);
});

it('round-trips any mix of plain and encoded items', async () => {
  const codec = new RecordCodec();
  await fc.assert(
    fc.property(fc.array(fc.boolean(), { minLength: 1, maxLength: 20 }), (areEncoded) => {
      const items = [...areEncoded.keys()];
      let given = 0;
      const mixed: AnyStateMachine = {
        ...machine,
        inParts: {
          ...machine.inParts!,
          next: () => (areEncoded[given] ? { encoded: codec.encodePlain([given++]), length: 1 } : [given++]),
          restoring: { list: 'items', restore: (_image, parts) => parts.flatMap((part) => codec.decodePlain(part)) },
        },
      };
      const concurrent = imageWithoutMachine({
        machine: null,
        requests: new Map(),
        sessions: noSessions(),
        stateHash: 7,
      });
      const writing = startImage({ items: [] }, { name: 'items', length: items.length }, concurrent);
      while (!continueImage(writing, mixed, null, 1_000));
      const image = { image: Buffer.concat(writing.pieces.flat()), ...writing.shared };
      expect(replicaOf(mixed, { head: { ...head, size: 0, session: '' }, ...image })?.machine).toEqual(items);
    }),
  );
});
