import { mkdtempSync, rmSync } from 'node:fs';
import { hostname, tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { openBeacon } from './beacon.js';
import { describeSelf, isHeld, nameHolder, readHolder, type Holder } from './holder.js';

let directory: string;
beforeEach(() => (directory = mkdtempSync(join(tmpdir(), 'orrery-holder-'))));
afterEach(() => rmSync(directory, { recursive: true, force: true }));

const NOBODY = 999_999_999;
const held = (holder: Holder): boolean => isHeld(directory, join(directory, '.lock'), holder);

describe('the holder of a directory', () => {
  it('is parsed from the current and the old lock format', () => {
    const self = readHolder(describeSelf('.lock.x'));
    expect(self).toMatchObject({ pid: process.pid, beacon: '.lock.x', host: hostname() });
    expect(readHolder(describeSelf(''))).toEqual({ ...self, beacon: '' });
    const old = readHolder('12 345\n');
    expect(old).toEqual({ pid: 12, startedAt: '345', machine: '', pidNamespace: '', beacon: '', host: '' });
    expect(readHolder('12 0\n').startedAt).toBe('');
  });

  it('is described by its process and its host or container', () => {
    const self = readHolder(describeSelf(''));
    const named = (changes: Partial<Holder>): string => nameHolder({ ...self, pid: 7, host: 'h', ...changes });
    expect(named({})).toBe('process 7');
    expect(named({ machine: 'another' })).toBe('process 7 on host h');
    expect(named({ pidNamespace: 'pid:[1]' })).toBe('process 7 in container h');
    expect(nameHolder(readHolder('7 1'))).toBe('process 7');
  });

  it('is alive while its process runs, and not if the process id was reused', () => {
    const self = readHolder(describeSelf(''));
    expect(held(self)).toBe(true);
    expect(held({ ...self, startedAt: '' })).toBe(true);
    if (self.startedAt !== '') expect(held({ ...self, startedAt: '1' })).toBe(false);
    for (const pid of [NOBODY, 0, -1, NaN]) expect(held({ ...self, pid }), String(pid)).toBe(false);
  });

  it('is alive while its beacon is listening, regardless of its process id', () => {
    const self = { ...readHolder(describeSelf('.lock.x')), pid: NOBODY };
    const closeBeacon = openBeacon(directory, '.lock.x')!;
    expect(held(self)).toBe(true);
    expect(held({ ...self, beacon: '.lock.y' })).toBe(false);
    closeBeacon();
    expect(held({ ...self, pid: process.pid })).toBe(false);
  });
});
