import { spawnSync } from 'node:child_process';
import { expect, it } from 'vitest';
import { temporaryFolder } from '../../../tasks/open-schedulers.fixture.js';

const built = (path: string): string => JSON.stringify(new URL(`../../../dist/runtime/${path}.js`, import.meta.url));
const PROGRAM = `
import { openDirectoryDisk } from ${built('node/disk')};
import { writeAheadLog } from ${built('storage/write-ahead-log')};
const [folder, count] = process.argv.slice(1);
const end = (message) => disk.close().then(() => console.log(message));
let last;
const disk = openDirectoryDisk(folder);
const log = writeAheadLog(disk, { checkpointBytes: 1e9 })({
  recovered() {
    for (let n = 0; n < count; n++) last = log.append([{ kind: 'put', actor: 'a', cell: 'k' + n, value: 'x'.repeat(400_000) }]);
    if (count === '0') end('opened');
  },
  durable: (lsn) => lsn === last && end('written'),
  failed: end,
});
log.open();`;

it('a log that does not fit in the heap is refused with a size in which it opens', () => {
  const folder = temporaryFolder();
  const open = (megabytes: number, count = 0): string => {
    const args = [`--max-old-space-size=${megabytes}`, '--input-type=module', '-e', PROGRAM, folder, `${count}`];
    const { stdout, stderr } = spawnSync(process.execPath, args, { encoding: 'utf8', timeout: 120_000 });
    return (stdout + stderr).trim();
  };
  expect(open(512, 100)).toBe('written');
  const refusal = open(32);
  expect(refusal).toContain('does not fit in a heap of 32 MB');
  expect(open(Number(/--max-old-space-size=(\d+)/.exec(refusal)![1]))).toBe('opened');
});
