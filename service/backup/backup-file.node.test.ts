import { createHash } from 'node:crypto';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import * as fc from 'fast-check';
import { afterAll, expect, it } from 'vitest';
import type { Plain } from '../../runtime/schema/data.js';
import { NodeSetupError } from '../../runtime/node/index.js';
import { damagedBytes } from '../fuzz/damage.fixture.js';
import { BackupWriter, readBackupFile } from './backup-file.js';

const folder = mkdtempSync(join(tmpdir(), 'orrery-backup-'));
afterAll(() => rmSync(folder, { recursive: true, force: true }));
const file = join(folder, 'a.backup');

async function write(records: readonly Plain[]): Promise<Buffer> {
  rmSync(file, { force: true });
  const writer = await BackupWriter.create(file);
  for (const record of records) await writer.add(record);
  await writer.finish();
  return readFileSync(file);
}

it('a backup returns its records in order, and is identified by the hash of its contents', async () => {
  const value = fc.oneof(fc.constant(null), fc.maxSafeInteger(), fc.string({ unit: 'binary' }), fc.uint8Array());
  const record = fc.oneof(value, fc.record({ entries: fc.array(value) }, { noNullPrototype: true }));
  await fc.assert(
    fc.property(fc.array(record), async (written) => {
      const bytes = await write(written);
      const { digest, records } = readBackupFile(file);
      expect([...records]).toEqual(written);
      expect(digest).toBe(createHash('sha256').update(bytes.subarray(0, -32)).digest('hex'));
    }),
    // Use few test cases, because each one syncs the disk. The fixed example is larger than the read buffer.
    { numRuns: 25, examples: [[['long'.repeat(300_000), 'last']]] },
  );
});

it('rejects a directory', () => {
  const directory = dirname(file);
  expect(() => readBackupFile(directory)).toThrow(
    new NodeSetupError(`${directory} is a directory; pass the file that "orrery backup" wrote`),
  );
});

it('rejects a modified backup before reading any record, and does not reveal its contents', async () => {
  const whole = await write([{ kind: 'begin' }, { password: 'correct-horse' }, { kind: 'end' }]);
  const place = fc.nat(whole.length - 1);
  const changed = fc.oneof(
    place.map((length) => whole.subarray(0, length)),
    fc.tuple(place, fc.nat(7)).map(([at, bit]) => whole.map((byte, n) => (n === at ? byte ^ (1 << bit) : byte))),
    damagedBytes(fc.constant(whole)).filter((bytes) => !whole.equals(bytes)),
  );
  const refusals = [
    new NodeSetupError(`${file} is not a backup that this build can read; create one with "orrery backup"`),
    new NodeSetupError(`${file} is damaged or incomplete; copy it again, or take another backup`),
  ];
  await fc.assert(
    fc.property(changed, (bytes) => {
      writeFileSync(file, bytes);
      const hasValidHeader = Buffer.from(bytes.subarray(0, 16)).toString() === 'orrery backup 1\n';
      expect(() => readBackupFile(file)).toThrow(refusals[Number(hasValidHeader)]);
    }),
  );
});
