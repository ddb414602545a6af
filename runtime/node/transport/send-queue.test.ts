import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { SendQueue } from './send-queue.js';

describe('the queue of a peer', () => {
  it('keeps its order, respects its bounds, and drops old frames', async () => {
    const command = fc.oneof(
      { weight: 3, arbitrary: fc.record({ push: fc.integer({ min: 1, max: 12 }) }) },
      { weight: 2, arbitrary: fc.constant('shift' as const) },
      fc.record({ maxAgeMs: fc.nat(4) }),
    );
    await fc.assert(
      fc.property(fc.array(command, { maxLength: 50 }), (commands) => {
        const queue = new SendQueue(4, 10);
        let model: { frame: Uint8Array; atMs: number }[] = [];
        commands.forEach((asked, nowMs) => {
          if (asked === 'shift') {
            expect(queue.shift()).toBe(model.shift()?.frame);
          } else if ('push' in asked) {
            const frame = new Uint8Array(asked.push);
            const bytes = model.reduce((sum, waiting) => sum + waiting.frame.length, frame.length);
            const hasRoom = model.length === 0 || (model.length < 4 && bytes <= 10);
            expect(queue.push(frame, nowMs)).toBe(hasRoom);
            if (hasRoom) model.push({ frame, atMs: nowMs });
          } else {
            const kept = model.filter(({ atMs }) => atMs >= nowMs - asked.maxAgeMs);
            expect(queue.dropOlderThan(nowMs - asked.maxAgeMs)).toBe(model.length - kept.length);
            model = kept;
          }
          expect(queue.length).toBe(model.length);
        });
      }),
    );
  });

  it('keeps its order after growing large', () => {
    const queue = new SendQueue(5000, 5000);
    const frames = Array.from({ length: 3000 }, () => new Uint8Array(1));
    for (const frame of frames) queue.push(frame, 0);
    for (const frame of frames) expect(queue.shift()).toBe(frame);
    expect(queue.shift()).toBeUndefined();
  });
});
