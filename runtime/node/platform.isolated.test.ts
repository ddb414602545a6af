// Tests the responses to errors that Windows reports and Wine does not, and the lock's socket on macOS.
import { execFileSync } from 'node:child_process';
import { existsSync, fsyncSync, mkdirSync, readdirSync, rename, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, expect, it, vi } from 'vitest';
import { temporaryFolder } from '../../tasks/open-schedulers.fixture.js';

vi.mock('node:fs', { spy: true });
vi.mock('node:child_process', () => ({ execFileSync: vi.fn() }));
afterEach(() => void vi.unstubAllGlobals());

async function loadFor(platform: string) {
  vi.resetModules();
  vi.stubGlobal('process', Object.create(process, { platform: { value: platform }, getuid: { value: undefined } }));
  return {
    ...(await import('./platform.js')),
    ...(await import('./durable-files.js')),
    ...(await import('./directory/beacon.js')),
  };
}

const failing = (code: string) => () => {
  throw Object.assign(new Error(code), { code });
};

it('retries a rename while another program has the file open, but only on Windows', async () => {
  const folder = temporaryFolder();
  const [a, b, c] = ['a', 'b', 'c'].map((name) => join(folder, name));
  writeFileSync(a, '');
  vi.mocked(renameSync).mockImplementationOnce(failing('EPERM')).mockImplementationOnce(failing('EPERM'));
  vi.mocked(rename).mockImplementationOnce(failing('EBUSY'));
  const [linux, windows] = [await loadFor('linux'), await loadFor('win32')];
  expect(() => linux.moveSync(a, b)).toThrow('EPERM');
  windows.moveSync(a, b);
  await windows.move(b, c);
  expect(readdirSync(folder)).toEqual(['c']);
});

it('accepts a directory that Windows cannot sync, but not a failing disk', async () => {
  const { syncDirectory } = await loadFor('win32');
  vi.mocked(fsyncSync).mockImplementationOnce(failing('EPERM')).mockImplementationOnce(failing('EIO'));
  syncDirectory(temporaryFolder());
  expect(() => syncDirectory(temporaryFolder())).toThrow('EIO');
});

it('leaves no private directory that other users of Windows could read', async () => {
  const { makeDirectory } = await loadFor('win32');
  const directory = join(temporaryFolder(), 'data');
  vi.mocked(execFileSync).mockImplementationOnce(failing('ENOENT'));
  expect(() => makeDirectory(directory, 0o700)).toThrow(`cannot make ${directory} private`);
  expect(existsSync(directory)).toBe(false);
});

it.skipIf(process.platform === 'win32')(
  'puts the socket of a lock into a directory with a long path on macOS',
  async () => {
    const { openBeacon, isBeaconListening } = await loadFor('darwin');
    const directory = join(temporaryFolder(), 'x'.repeat(120));
    mkdirSync(directory);
    const close = openBeacon(directory, 'beacon');
    expect([readdirSync(directory), isBeaconListening(directory, 'beacon')]).toEqual([['beacon'], true]);
    close();
    expect([readdirSync(directory), isBeaconListening(directory, 'beacon')]).toEqual([[], false]);
  },
);
