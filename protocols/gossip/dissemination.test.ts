import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { countUpdates, dropUpdate, newDissemination, queueUpdate, takeUpdates } from './dissemination.js';

describe('dissemination', () => {
  it('sends each update as many times as the limit allows', () => {
    const queue = newDissemination<string>();
    queueUpdate(queue, 'a', 'a1');
    expect([
      takeUpdates(queue, 5, 3),
      takeUpdates(queue, 5, 3),
      takeUpdates(queue, 5, 3),
      takeUpdates(queue, 5, 3),
    ]).toEqual([['a1'], ['a1'], ['a1'], []]);
    expect(countUpdates(queue)).toBe(0);
  });

  it('prefers the least-sent update', () => {
    const queue = newDissemination<string>();
    queueUpdate(queue, 'a', 'a1');
    queueUpdate(queue, 'b', 'b1');
    expect(takeUpdates(queue, 1, 9)).toEqual(['a1']);
    expect(takeUpdates(queue, 1, 9)).toEqual(['b1']);
    queueUpdate(queue, 'c', 'c1');
    expect(takeUpdates(queue, 1, 9)).toEqual(['c1']);
  });

  it('replaces an older update for the same subject and resets its send count', () => {
    const queue = newDissemination<string>();
    queueUpdate(queue, 'a', 'a1');
    takeUpdates(queue, 1, 2);
    queueUpdate(queue, 'a', 'a2');
    expect([takeUpdates(queue, 1, 2), takeUpdates(queue, 1, 2), takeUpdates(queue, 1, 2)]).toEqual([
      ['a2'],
      ['a2'],
      [],
    ]);
  });

  it('never puts the same update in one message twice', () => {
    const queue = newDissemination<string>();
    queueUpdate(queue, 'a', 'a1');
    expect(takeUpdates(queue, 10, 10)).toEqual(['a1']);
    dropUpdate(queue, 'a');
    expect(takeUpdates(queue, 10, 10)).toEqual([]);
  });

  it('orders updates by send count, then by waiting time, under any sequence of operations', async () => {
    const step = fc.record({
      what: fc.constantFrom('queue', 'queue', 'drop', 'take', 'take'),
      subject: fc.constantFrom('a', 'b', 'c', 'd', 'e'),
      max: fc.integer({ min: 0, max: 4 }),
    });
    await fc.assert(
      fc.property(fc.array(step, { maxLength: 60 }), fc.integer({ min: 1, max: 4 }), (steps, limit) => {
        const queue = newDissemination<string>();
        let model: { readonly subject: string; readonly piece: string; readonly sent: number }[] = [];
        steps.forEach(({ what, subject, max }, n) => {
          if (what === 'take') {
            // The sort is stable, so among equal send counts the update that has waited longest comes first.
            const taken = [...model].sort((a, b) => a.sent - b.sent).slice(0, max);
            expect(takeUpdates(queue, max, limit)).toEqual(taken.map(({ piece }) => piece));
            const sentOn = taken.map((one) => ({ ...one, sent: one.sent + 1 })).filter(({ sent }) => sent < limit);
            model = [...model.filter((one) => !taken.includes(one)), ...sentOn];
          } else {
            model = model.filter((one) => one.subject !== subject);
            if (what === 'queue') model.push({ subject, piece: `${subject}${n}`, sent: 0 });
            if (what === 'queue') queueUpdate(queue, subject, `${subject}${n}`);
            else dropUpdate(queue, subject);
          }
          expect(countUpdates(queue)).toBe(model.length);
        });
      }),
    );
  });

  it.each([70, 200, 1000])('sends each of %i updates exactly the limit, even if half of them change', (count) => {
    const queue = newDissemination<string>();
    const queueAll = (version: number, step: number): void => {
      for (let n = 0; n < count; n += step) queueUpdate(queue, `s${n}`, `s${n}/${version}`);
    };
    const times = new Map<string, number>();
    const take = (messages: number): void => {
      for (let n = 0; n < messages; n++)
        for (const piece of takeUpdates(queue, 7, 3)) times.set(piece, (times.get(piece) ?? 0) + 1);
    };
    queueAll(1, 1);
    take(Math.floor(count / 10));
    for (let version = 2; version <= 5; version++) queueAll(version, 2);
    take(count);
    expect(countUpdates(queue)).toBe(0);
    for (let n = 0; n < count; n++) expect([n, times.get(`s${n}/${n % 2 === 0 ? 5 : 1}`)]).toEqual([n, 3]);
  });

  it('keeps its queues within about twice the number of live updates', () => {
    const queue = newDissemination<number>();
    for (let n = 0; n < 10_000; n++) queueUpdate(queue, `subject-${n % 7}`, n);
    for (let n = 0; n < 10_000; n++) {
      queueUpdate(queue, `subject-${n % 7}`, n);
      takeUpdates(queue, 3, 5);
    }
    for (const { pieces } of queue.rounds) expect(pieces.length).toBeLessThanOrEqual(64 + 2 * 7 + 1);
    expect(countUpdates(queue)).toBe(7);
  });
});
