import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { actor } from './actor.js';
import { ActorCell, DEFAULT_SUPERVISION } from './actor-cell.js';
import { Dispatcher, firstInFirstOut } from './run-queue.js';
import { messages } from '../schema/schema.js';

const idle = actor(messages('idle', {}), { init: () => null, on: {} });
const cellOf = (name: string): ActorCell =>
  new ActorCell(`n/${name}`, name, name, idle, null, undefined, DEFAULT_SUPERVISION);

describe('the dispatcher', () => {
  it('gives each ready actor one turn, in the order that the policy picks', async () => {
    const command = fc.oneof(fc.record({ mark: fc.nat(7) }), fc.record({ draw: fc.nat(100) }));
    await fc.assert(
      fc.property(fc.array(command, { maxLength: 60 }), (commands) => {
        const cells = Array.from({ length: 8 }, (_, n) => cellOf(`a${n}`));
        const waiting: ActorCell[] = [];
        let draw = 0;
        const dispatcher = new Dispatcher((readyCount) => {
          expect(readyCount).toBe(waiting.length);
          return draw % readyCount;
        });
        for (const asked of commands) {
          if ('mark' in asked) {
            const cell = cells[asked.mark]!;
            dispatcher.markReady(cell);
            if (!waiting.includes(cell)) waiting.push(cell);
          } else {
            draw = asked.draw;
            const next = dispatcher.next();
            expect(next?.path).toBe(waiting.splice(draw % Math.max(1, waiting.length), 1)[0]?.path);
          }
          expect(cells.filter(({ isReady }) => isReady)).toHaveLength(waiting.length);
        }
      }),
    );
  });

  it('keeps the order through a long chain of turns', () => {
    const cells = Array.from({ length: 600 }, (_, n) => cellOf(`a${n}`));
    const dispatcher = new Dispatcher(firstInFirstOut);
    for (const cell of cells) dispatcher.markReady(cell);
    for (let turn = 0; turn < 2000; turn++) {
      const next = dispatcher.next()!;
      expect(next.path).toBe(`a${turn % 600}`);
      dispatcher.markReady(next);
    }
    dispatcher.clear();
    expect(dispatcher.next()).toBeUndefined();
  });

  it('is empty after clear', () => {
    const dispatcher = new Dispatcher(firstInFirstOut);
    for (const name of ['a', 'b', 'c']) dispatcher.markReady(cellOf(name));
    dispatcher.next();
    dispatcher.clear();
    expect(dispatcher.next()).toBeUndefined();
    dispatcher.markReady(cellOf('d'));
    expect(dispatcher.next()?.path).toBe('d');
  });
});
