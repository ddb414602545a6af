import { describe, expect, it } from 'vitest';
import { actor } from './actor.js';
import { HandDrivenNode } from './hand-driven-node.fixture.js';
import { players } from './long-exchange.fixture.js';
import { messages, t } from '../schema/schema.js';

function finish(bench: HandDrivenNode): void {
  for (let yields = 0; bench.timers.size > 0 && yields < 1000; yields++) bench.advance(0);
}

describe('a long exchange', () => {
  it('yields after 1,000 turns, and continues to its end', () => {
    const bench = new HandDrivenNode(players({ rounds: 60_000 }));
    expect([bench.node.step, bench.timers.size]).toEqual([1000, 1]);
    finish(bench);
    expect([bench.halted, bench.types()]).toEqual(['', ['over']]);
  });

  it('lets a burst of inputs through, and hardly continues for each', () => {
    const bench = new HandDrivenNode(players({ rounds: 0 }));
    for (let n = 0; n < 12_000; n++) bench.tell('n1/right', { type: 'score' });
    expect(bench.node.step).toBeLessThan(50_000);
    bench.advance(0);
    expect([bench.sent.length, bench.node.deadLetters, bench.timers.size]).toEqual([12_000, 0, 1]);
  });

  it.each([10, 2000])('loses no message if each input of a burst causes %i for one actor', (parts) => {
    const splitter = actor(messages('splitter', { whole: {}, part: {} }), {
      init: () => ({ parts: 0 }),
      on: {
        whole(context) {
          for (let n = 0; n < parts; n++) context.send('n1/b', { type: 'part' });
        },
        part: (_context, state) => void state.parts++,
      },
    });
    const others = ['a', 'b'].map((name) => ({ name, definition: splitter, params: null }));
    const bench = new HandDrivenNode([...players({ rounds: 0 }), ...others]);
    for (let n = 0; n < 20_000 / parts; n++) bench.tell('n1/a', { type: 'whole' });
    bench.advance(0);
    expect([bench.node.deadLetters, bench.node.stateOf('b')]).toEqual([0, { parts: 20_000 }]);
    expect(bench.node.step).toBeLessThan(70_000);
  });

  it('runs only 1,000 turns for an input that starts another', () => {
    const bench = new HandDrivenNode(players({ rounds: 0 }));
    bench.tell('n1/left', { type: 'play', rounds: 0 } as never);
    expect(bench.node.step).toBe(2000);
  });

  it('keeps the order of messages and output commit across yields', () => {
    const relay = actor(messages('relay', { go: {}, item: { n: t.int } }), {
      init: () => ({}),
      on: {
        go(context, state) {
          context.save(state);
          for (let n = 0; n < 2500; n++) context.send('n1/b', { type: 'item', n });
        },
        item: (context, _state, item) => context.send('n2/peer', item),
      },
    });
    const bench = new HandDrivenNode(['a', 'b'].map((name) => ({ name, definition: relay, params: null })));
    bench.tell('n1/a', { type: 'go' });
    bench.tell('n1/b', { type: 'item', n: 2500 } as never);
    bench.advance(0);
    expect([bench.sent.length, bench.timers.size]).toEqual([0, 1]);
    bench.storage.sync();
    finish(bench);
    expect(bench.sent.map(({ message }) => message.n)).toEqual(Array.from({ length: 2501 }, (_, n) => n));
  });

  it.each([
    [5000, ['over']],
    [0, []],
  ])('of %i rounds gets a limited number of turns before the node stops', (rounds, observed) => {
    const bench = new HandDrivenNode(players({ rounds }));
    bench.node.stop();
    expect([bench.node.status, bench.types()]).toEqual(['stopped', observed]);
  });

  it('halts a node that may not yield, as in a recording of 0.5.0', () => {
    const bench = new HandDrivenNode(players({ rounds: 0 }), { yieldsAfterTurns: Infinity });
    expect([bench.halted, bench.node.step]).toEqual([expect.stringContaining('endless loop'), 100_001]);
  });
});
