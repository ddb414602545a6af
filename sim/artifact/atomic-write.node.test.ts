import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import {
  chmodSync,
  lstatSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  readlinkSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';
import { writeAtomically } from './atomic-write.js';

const folder = mkdtempSync(join(tmpdir(), 'orrery-whole-'));
afterAll(() => rmSync(folder, { recursive: true, force: true }));
const at = (name: string): string => join(folder, name);

describe('writing a file atomically', () => {
  it('replaces the file and leaves no temporary file behind', () => {
    writeAtomically(at('plain'), 'first');
    writeAtomically(at('plain'), 'second');
    expect(readFileSync(at('plain'), 'utf8')).toBe('second');
    expect(readdirSync(folder)).toEqual(['plain']);
  });

  it('keeps the permissions of the existing file', () => {
    writeFileSync(at('secret'), 'old');
    chmodSync(at('secret'), 0o600);
    writeAtomically(at('secret'), 'new');
    expect(statSync(at('secret')).mode & 0o777).toBe(0o600);
  });

  it.each([
    ['to a file', 'target', 'old'],
    ['to a file that does not exist yet', 'absent', undefined],
  ])('follows a link %s', (_what, name, before) => {
    if (before !== undefined) writeFileSync(at(name), before);
    symlinkSync(name, at(`to-${name}`));
    symlinkSync(at(`to-${name}`), at(`to-to-${name}`));
    writeAtomically(at(`to-to-${name}`), 'new');
    expect(readlinkSync(at(`to-${name}`))).toBe(name);
    expect(lstatSync(at(`to-to-${name}`)).isSymbolicLink()).toBe(true);
    expect(readFileSync(at(name), 'utf8')).toBe('new');
  });

  it('writes to a pipe, even if its reader opens it a little later', async () => {
    execFileSync('mkfifo', [at('pipe')]);
    // The reader writes to a file, because this process cannot read its output while the write blocks.
    const reader = spawn('sh', ['-c', 'sleep 0.2; exec cat "$0" > "$1"', at('pipe'), at('copy')]);
    const text = 'long enough for several rounds\n'.repeat(10_000);
    writeAtomically(at('pipe'), text);
    await once(reader, 'close');
    expect(readFileSync(at('copy'), 'utf8')).toBe(text);
    expect(statSync(at('pipe')).isFIFO()).toBe(true);
  });

  it('writes to a device, and names the device if it is full', () => {
    writeAtomically('/dev/null', 'gone');
    expect(statSync('/dev/null').isCharacterDevice()).toBe(true);
    expect(() => writeAtomically('/dev/full', 'too much')).toThrow(
      expect.objectContaining({ code: 'ENOSPC', path: '/dev/full' }) as Error,
    );
  });

  it('leaves the existing target untouched on failure', () => {
    mkdirSync(at('full'));
    expect(() => writeAtomically(at('full'), 'text')).toThrow(/EISDIR/);
    expect(() => writeAtomically(at('none/file'), 'text')).toThrow(
      expect.objectContaining({ path: at('none/file') }) as Error,
    );
    expect(statSync(at('full')).isDirectory()).toBe(true);
  });
});
