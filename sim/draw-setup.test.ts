import { expect, it } from 'vitest';
import type { Disk } from '../runtime/ports.js';
import type { WriteAheadLogOptions } from '../runtime/storage/index.js';
import { drawSetup } from './draw-setup.js';
import type { Setup } from './setup.js';
import { fault, noCalendar as calendar, onB, probing } from './world/probe.fixture.js';
import { runInline } from './world/run-inline.js';

const seeds = Array.from({ length: 60 }, (_, index) => index + 1);
const crashes = {
  faults: [200, 300, 400].map((atMs, n) => ({
    ...fault('crash', onB, { loss: 'power' }, atMs, 20),
    name: `crash-${n}`,
  })),
};

/** Counts the checkpoints and segments that node b reads during its recoveries. */
function recoveriesOfB(setup: Setup): { fingerprint: string; fromCheckpoint: number; segments: number } {
  let fromCheckpoint = 0;
  let segments = 0;
  const counted = (disk: Disk): Disk => ({
    list: (done) => disk.list(done),
    length: (file, done) => disk.length(file, done),
    read(file, done) {
      if (file.startsWith('checkpoint-')) fromCheckpoint++;
      if (file.startsWith('wal-')) segments++;
      disk.read(file, done);
    },
    append: (file, bytes, done) => disk.append(file, bytes, done),
    sync: (file, done) => disk.sync(file, done),
    rename: (from, to, done) => disk.rename(from, to, done),
    remove: (file, done) => disk.remove(file, done),
    syncDirectory: (done) => disk.syncDirectory(done),
  });
  const tamper = { disk: (node: string, disk: Disk) => (node === 'b' ? counted(disk) : disk) };
  const { fingerprint, verdict } = runInline(probing(), { seed: 1, setup, plan: crashes }, { calendar, tamper });
  expect(verdict).toBe('passed');
  return { fingerprint, fromCheckpoint, segments };
}

it('most seeds get small logs, some get production sizes, and the rest of the setup is unaffected', () => {
  const drawn = seeds.map((seed) => drawSetup(probing(), seed));
  const usual = drawn.filter(({ storage }) => storage === undefined);
  expect(usual.length).toBeGreaterThan(5);
  expect(usual.length).toBeLessThan(30);
  expect(new Set(drawn.map(({ storage }) => JSON.stringify(storage))).size).toBeGreaterThan(15);
  for (const { storage: _, ...rest } of drawn) expect(rest).toEqual(probing().setup(undefined as never, null));
  expect(drawSetup(probing(), 7)).toEqual(drawn[6]);
});

it.each<[WriteAheadLogOptions]>([[{}], [{ checkpointBytes: 777 }], [{ segmentBytes: 5, batchBytes: 9 }]])(
  'keeps the storage option %j if the scenario sets it',
  (storage) => {
    const scenario = probing({ setup: (...given) => ({ ...probing().setup(...given), storage }) });
    for (const seed of seeds) expect(drawSetup(scenario, seed).storage).toEqual(storage);
  },
);

it('nodes recover from checkpoints and several segments only when logs are small', () => {
  const { storage: _, ...plain } = drawSetup(probing(), 1);
  const usual = recoveriesOfB(plain);
  expect(usual).toMatchObject({ fromCheckpoint: 0, segments: 3 });
  const small = recoveriesOfB({ ...plain, storage: { segmentBytes: 200, checkpointBytes: 1000, batchBytes: 300 } });
  expect(small.fromCheckpoint).toBe(3);
  expect(small.segments).toBeGreaterThan(6);
  expect(small.fingerprint).not.toBe(usual.fingerprint);
  // A given setup may have no storage sizes. Such a setup must behave as it does with the production
  // sizes.
  expect(recoveriesOfB({ ...plain, storage: {} }).fingerprint).toBe(usual.fingerprint);
});

it.each<[object, string]>([
  [{ segmentBytes: 0 }, 'setup.storage.segmentBytes must be a whole number of bytes'],
  [{ checkpointBytes: 1.5 }, 'setup.storage.checkpointBytes must be a whole number of bytes'],
  [{ segmentByts: 100 }, 'setup.storage.segmentByts: there is no such option; the options are segmentBytes'],
])('rejects %j and names the option', (storage, message) => {
  const setup = { ...drawSetup(probing(), 1), storage: storage as WriteAheadLogOptions };
  expect(() => runInline(probing(), { seed: 1, setup }, { calendar })).toThrow(message);
});
