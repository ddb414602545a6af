import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import * as fc from 'fast-check';
import { expect, it, onTestFinished, vi } from 'vitest';
import { dueKey, queuedKey, queuePrefix } from '../../scheduler/store/keys.js';
import { Signals } from '../self-healing/signals.js';
import { Scheduler } from '../../tasks/index.js';
import { countWaiting, type ReadKeys } from './scaling.js';
import { Scaler, type Load } from './scaler.js';
import { scalingOf, scalingSchema } from '../config/scaling-config.js';

const [BACKLOG, HOT, FULL, IDLE] = [{}, { cpuPercent: 95 }, { memoryPercent: 95 }, { waiting: 0, busySlots: 0 }];

function slotsAfter(loads: readonly Partial<Load>[], forSeconds = 1): readonly number[] {
  const scaler = new Scaler(scalingSchema.parse({ minSlots: 4, forSeconds }), 20, 8);
  return loads.map((load) => {
    scaler.update({ cpuPercent: 10, memoryPercent: 10, busySlots: scaler.slots, waiting: 1, ...load });
    return scaler.slots;
  });
}

it.each([
  ['a backlog doubles slots up to the maximum', [BACKLOG, BACKLOG, BACKLOG], [16, 20, 20]],
  ['pressure reduces slots to the minimum', [HOT, FULL, HOT], [6, 4, 4]],
  ['after pressure, slots grow slowly until the node has been idle', [HOT, BACKLOG, IDLE, BACKLOG], [6, 7, 5, 10]],
  ['nothing changes between the watermarks', [{ cpuPercent: 80 }, { memoryPercent: 85 }, { waiting: 0 }], [8, 8, 8]],
  [
    'nothing changes while a slot is free or the store is unavailable',
    [{ busySlots: 7 }, { waiting: undefined, busySlots: 0 }],
    [8, 8],
  ],
])('%s', (_name, loads, slots) => expect(slotsAfter(loads)).toEqual(slots));

it('a condition must persist for forSeconds', () =>
  expect(slotsAfter([HOT, BACKLOG, HOT, BACKLOG, BACKLOG, BACKLOG], 2)).toEqual([8, 8, 8, 8, 16, 16]));

it('under any load, slots stay within bounds, grow only with spare capacity, and wait between steps', async () => {
  const load = fc.constantFrom<Partial<Load>>(BACKLOG, HOT, FULL, IDLE, { cpuPercent: 80 }, { waiting: undefined });
  const spells = fc.array(fc.tuple(load, fc.integer({ min: 1, max: 12 })));
  await fc.assert(
    fc.property(spells, fc.integer({ min: 1, max: 4 }), (drawn, forSeconds) => {
      const loads = drawn.flatMap(([one, seconds]) => new Array<Partial<Load>>(seconds).fill(one));
      let last = { slots: 8, second: -1 };
      for (const [second, slots] of slotsAfter(loads, forSeconds).entries()) {
        if (slots === last.slots) continue;
        expect(slots).toBe(Math.min(20, Math.max(4, slots)));
        expect(second - last.second).toBeGreaterThanOrEqual(forSeconds);
        const causes = slots > last.slots ? [BACKLOG] : [HOT, FULL, IDLE];
        for (const one of loads.slice(second + 1 - forSeconds, second + 1)) expect(causes).toContain(one);
        last = { slots, second };
      }
    }),
  );
});

it('rejects watermarks in the wrong order', () => {
  expect(() => scalingOf({ cpuPercent: { low: 90, high: 70 } })).toThrow('scaling.cpuPercent: "low" must be below');
});

it('counts due runs in every queue, even behind queues of delayed runs', async () => {
  const queues = fc.array(fc.record({ due: fc.nat(80), later: fc.nat(200) }), { maxLength: 5 });
  await fc.assert(
    fc.property(queues, fc.integer({ min: 1, max: 150 }), async (drawn, most) => {
      const keyOf = (queue: number, ms: number, id: string) =>
        queue === 0 ? dueKey(ms, id) : queuedKey(queuePrefix('', queue), ms, id);
      const keys = drawn
        .flatMap(({ due, later }, queue) =>
          Array.from({ length: due + later }, (_, n) => keyOf(queue, n < due ? 5 : 6, `a=${n}`)),
        )
        .sort();
      const read: ReadKeys = (prefix, from, limit) =>
        Promise.resolve(keys.filter((key) => key.startsWith(prefix) && key >= from).slice(0, limit));
      expect(await countWaiting(read, 5, most)).toBe(
        Math.min(
          most,
          drawn.reduce((sum, { due }) => sum + due, 0),
        ),
      );
    }),
  );
});

it('runs wait in the store until the node has scaled up', async () => {
  // Report a fixed, low CPU load, so that a busy test machine cannot keep the node from adding slots.
  vi.spyOn(Signals.prototype, 'read').mockResolvedValue(new Map([['cpuPercent', 10]]));
  const folder = mkdtempSync(join(tmpdir(), 'orrery-scaling-'));
  const received: unknown[] = [];
  const scheduler = new Scheduler({
    folder,
    slots: 2,
    scaling: { forSeconds: 1 },
    log: (_level, message, fields) => message === 'slots-scaled' && received.push(fields?.['slots']),
  });
  onTestFinished(() => scheduler.close({ graceMs: 0 }).then(() => rmSync(folder, { recursive: true })));
  const task = scheduler.handle(
    'holds',
    (_input: number, { signal }) => {
      received.push('begun');
      return new Promise((resolve) => signal.addEventListener('abort', resolve));
    },
    { priority: 6, leaseMs: 60_000 },
  );
  await scheduler.start();
  await task.submitMany([1, 2, 3]);
  await expect.poll(() => received, { timeout: 30_000 }).toEqual(['begun', 2, 'begun']);
});
