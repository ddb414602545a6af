import { execFileSync } from 'node:child_process';
import { randomUUIDv7 } from 'node:crypto';
import fs, { readFileSync } from 'node:fs';
import { afterEach, describe, expect, it, vi } from 'vitest';
import { applyEntry } from '../../protocols/raft/state-machine/applying.js';
import { newReplica } from '../../protocols/raft/state-machine/replica.js';
import { threadGuard } from './guard.js';

const guard = threadGuard();

function inTurn(body: () => unknown): string {
  guard.enter('n1', 'counter', 17);
  try {
    body();
  } catch {
    // Ignore this error, as an actor could. The test checks the error that `leave` throws.
  }
  try {
    guard.leave();
    return '';
  } catch (error) {
    return (error as Error).message;
  }
}

afterEach(() => void guard.takeEscapes());

it("tells a stateMachine's command to use its input, because it has no context", () => {
  const replica = { ...newReplica(), agreed: {}, hasVersion15: true, data: {} };
  const message = inTurn(() => applyEntry({ commands: { stamp: () => Date.now() } }, replica, { name: 'stamp' }, 1));
  expect(message).toContain('pass such values in the input');
});

describe('the guard', () => {
  const escapes: readonly (readonly [string, () => unknown])[] = [
    ['Date.now()', () => Date.now()],
    ['new Date()', () => new Date()],
    ['Temporal.Now.instant()', () => Temporal.Now.instant()],
    ['Temporal.Now.plainDateISO()', () => Temporal.Now.plainDateISO()],
    ['crypto.randomUUIDv7()', () => randomUUIDv7()],
    ['Math.random()', () => Math.random()],
    ['setTimeout()', () => setTimeout(() => undefined, 1)],
    ['queueMicrotask()', () => queueMicrotask(() => undefined)],
    ['process.hrtime.bigint()', () => process.hrtime.bigint()],
    ['performance.now()', () => performance.now()],
    ['crypto.randomUUID()', () => crypto.randomUUID()],
    ['crypto.getRandomValues()', () => crypto.getRandomValues(new Uint8Array(1))],
    ['fs.readFileSync()', () => fs.readFileSync('/dev/null')],
    ['fs.readFileSync()', () => readFileSync('/dev/null')],
    ['a promise', () => Promise.resolve(1)],
    ['a promise', () => (async () => await null)()],
    ['fetch()', () => fetch('http://127.0.0.1:9/')],
  ];

  it('lets a later test mock Date.now', () => {
    const spy = vi.spyOn(Date, 'now').mockReturnValue(7);
    expect(Date.now()).toBe(7);
    spy.mockRestore();
    expect(inTurn(() => Date.now())).toContain('Date.now() in actor');
  });

  it.each(escapes)('reports %s inside a turn with actor, step, file and line', (what, body) => {
    const message = inTurn(body);
    expect(message).toContain(`${what} in actor n1/counter at step n1:17`);
    expect(message).toMatch(/guard\.isolated\.test\.ts:\d+:\d+/);
  });

  it('names the exact line', () => {
    const line = Number(/test\.ts:(\d+)/.exec(String(new Error('here').stack))?.[1]);
    expect(inTurn(() => Date.now())).toContain(`guard.isolated.test.ts:${line + 1}:`);
  });

  it('reports an escape that the actor caught', () => {
    const message = inTurn(() => {
      try {
        Math.random();
      } catch {
        // Ignore the error, as an actor could.
      }
    });
    expect(message).toContain('Math.random()');
    expect(guard.takeEscapes()).toHaveLength(1);
  });

  // The test runner restores its own nextTick around each test, so this runs in a child process.
  it('reports process.nextTick() too', () => {
    const module = new URL('../../dist/sim/guard/guard.js', import.meta.url).href;
    const script = `
      import { threadGuard } from ${JSON.stringify(module)};
      const guard = threadGuard();
      guard.enter('n1', 'counter', 17);
      try { process.nextTick(() => {}); } catch {}
      try { guard.leave(); } catch (error) { console.log(error.message); }`;
    const printed = execFileSync(process.execPath, ['--input-type=module', '-e', script], { encoding: 'utf8' });
    expect(printed).toContain('process.nextTick() in actor n1/counter');
  });

  it('allows dates built from numbers, and everything outside turns', async () => {
    expect(inTurn(() => new Date(0).toISOString())).toBe('');
    expect(new Date() instanceof Date).toBe(true);
    expect(Date.now()).toBeGreaterThan(0);
    await new Promise((resolve) => setTimeout(resolve, 1));
    expect(guard.takeEscapes()).toEqual([]);
  });

  it('exempts the calendar, whose library uses Date', () => {
    const calendar = guard.exempt({ zoneDataVersion: 'x', nextTick: () => Date.now(), findFault: () => undefined });
    expect(inTurn(() => calendar.nextTick('* * * * *', 'UTC', 0))).toBe('');
  });
});
