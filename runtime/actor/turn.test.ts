import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { actor } from './actor.js';
import { ActorCell, DEFAULT_SUPERVISION } from './actor-cell.js';
import type { Context } from './context.js';
import type { Message } from '../schema/data.js';
import type { Delivery } from './mailbox.js';
import type { Observation } from './observation.js';
import type { NodePorts } from '../ports.js';
import { randomStream } from '../random.js';
import { messages } from '../schema/schema.js';
import { WrittenState } from '../storage/written-state.js';
import type { NodeStorage } from '../storage/storage.js';
import { Turn, type Isolation, type TurnHost } from './turn.js';

const idle = actor(messages('idle', {}), { init: () => null, on: {} });
const tick = { type: 'tick' };

class Bench {
  readonly cell = new ActorCell('n/a', 'a', 'a', idle, null, undefined, DEFAULT_SUPERVISION);
  readonly turn: Turn;

  constructor(isolation: Isolation = 'copy', more: Partial<NodePorts> = {}) {
    let ids = 0;
    const clock = { monotonicUs: () => 5500, wallUs: () => 7_250_000 };
    this.turn = new Turn({
      node: 'n',
      incarnation: 1,
      ports: { random: randomStream, narrate: () => undefined, clock, ...more } as Partial<NodePorts> as NodePorts,
      storage: { lastLsn: 7, durableLsn: 5 } as NodeStorage,
      isolation,
      nextQuestionId: () => ++ids,
      nextWorkId: () => ++ids,
      nextUniqueId: () => String(++ids),
    } satisfies TurnHost);
  }

  /** Runs a handler that succeeds, and returns its effects and writes. */
  take(handler: (context: Turn) => void, correlation = 0): ReturnType<Turn['finish']> {
    const origin = { from: 'm/b', incarnation: 3, correlation, tag: null, traceparent: '', stamp: 0 };
    const delivery: Delivery = { kind: 'message', message: tick, ...origin, timer: '', timerToken: 0 };
    this.turn.start(this.cell, delivery);
    handler(this.turn);
    return this.turn.finish();
  }
}

describe('a context', () => {
  it.each<[string, (context: Context<Message>) => unknown]>([
    ['self', (c) => c.self],
    ['send', (c) => c.send('n/b', tick)],
    ['reply', (c) => c.reply(tick)],
    ['ask', (c) => c.ask('n/b', tick, { timeoutMs: 1 })],
    ['setTimer', (c) => c.setTimer('t', 1, tick)],
    ['cancelTimer', (c) => c.cancelTimer('t')],
    ['hasTimer', (c) => c.hasTimer('t')],
    ['spawn', (c) => c.spawn('x', idle, null)],
    ['stop', (c) => c.stop('n/a')],
    ['watch', (c) => c.watch('n/b')],
    ['unwatch', (c) => c.unwatch('n/b')],
    ['stash', (c) => c.stash()],
    ['unstashAll', (c) => c.unstashAll()],
    ['observe', (c) => c.observe(tick)],
    ['narrate', (c) => c.narrate(tick)],
    ['startWork', (c) => c.startWork('w', null)],
    ['cancelWork', (c) => c.cancelWork(1)],
    ['abortWork', (c) => c.abortWork(1)],
    ['storage.put', (c) => c.storage.put('c', 1)],
    ['storage.lastIndex', (c) => c.storage.lastIndex()],
  ])('rejects %s after its turn has ended, and leaks nothing into the next turn', (_what, use) => {
    const bench = new Bench();
    bench.take(() => undefined);
    expect(() => use(bench.turn)).toThrow();
    expect(bench.take(() => undefined)).toEqual({ effects: [], writes: [], lastIndex: 0 });
  });

  it('distinguishes replies, asks and plain messages', () => {
    const bench = new Bench();
    const seen = [5, -5, 0].map((correlation) => {
      let found: unknown;
      bench.take((context) => (found = [context.answers, context.replyTo()]), correlation);
      return found;
    });
    expect(seen).toEqual([
      [0, { to: 'm/b', toIncarnation: 3, questionId: 5 }],
      [5, { to: 'm/b', toIncarnation: 0, questionId: 0 }],
      [0, { to: 'm/b', toIncarnation: 0, questionId: 0 }],
    ]);
  });

  it('reflects the timers set and cancelled in the current turn', () => {
    const bench = new Bench();
    bench.cell.timers.set('before', 1);
    bench.take((context) => {
      const has = (): boolean[] => ['before', 'x', 'y'].map((name) => context.hasTimer(name));
      expect(has()).toEqual([true, false, false]);
      context.setTimer('x', 1, tick);
      expect(has()).toEqual([true, true, false]);
      context.cancelTimer('before');
      expect(has()).toEqual([false, true, false]);
      context.cancelTimer('x');
      context.setTimer('before', 1, tick);
      expect(has()).toEqual([true, false, false]);
    });
  });

  it('continues a random stream across turns', () => {
    const bench = new Bench();
    const drawn: number[] = [];
    for (let i = 0; i < 3; i++) bench.take((context) => drawn.push(context.random('p').uint32()));
    const stream = randomStream('a/p');
    expect(drawn).toEqual([stream.uint32(), stream.uint32(), stream.uint32()]);
  });

  it('rejects a duplicate child name, even within one turn', () => {
    const bench = new Bench();
    bench.cell.children.set('old', bench.cell);
    bench.take((context) => {
      context.spawn('x', idle, null);
      context.spawn('y', idle, null);
      for (const name of ['x', 'old']) expect(() => context.spawn(name, idle, null)).toThrow('already has a child');
    });
  });

  it('reports sends, observations and writes to the narrator for the current turn only', () => {
    const bench = new Bench();
    const reported: string[] = [];
    const act = (context: Turn): void => {
      context.send('n/b', tick);
      context.observe({ type: 'seen' });
      context.storage.put('c', 1);
    };
    bench.take((context) => {
      context.narrateBy({
        sends: (to) => void reported.push(`sends to ${to}`),
        observes: ({ type }) => void reported.push(`observes ${type}`),
        writes: (lsn) => void reported.push(`writes ${lsn}`),
      });
      act(context);
    });
    bench.take(act);
    expect(reported).toEqual(['sends to n/b', 'observes seen', 'writes 8']);
  });
});

describe('a value passed to the context', () => {
  it('is copied, so later mutations in the same turn have no effect', () => {
    const list = [1];
    const { effects, writes } = new Bench().take((context) => {
      const reply = { type: 'tick', list };
      context.send('n/b', reply);
      context.ask('n/b', reply, { timeoutMs: 1, tag: list });
      context.setTimer('t', 1, reply);
      context.observe(reply);
      context.narrate(reply);
      context.spawn('x', idle, list as never);
      context.startWork('w', list, list);
      for (const write of [() => context.put('c', list), () => context.append(list), () => context.snapshot(list)])
        write();
      list.push(2);
    });
    expect(effects).toHaveLength(7);
    expect(writes).toHaveLength(3);
    expect(JSON.stringify([effects, writes])).not.toContain('[1,2]');
    expect(JSON.stringify([effects, writes]).match(/\[1\]/g)).toHaveLength(12);
  });

  it('is passed by reference with share isolation', () => {
    const message = { type: 'tick', list: [1] };
    const { effects, writes } = new Bench('share').take((context) => {
      context.send('n/b', message);
      context.ask('n/b', message, { timeoutMs: 1, tag: message });
      context.setTimer('t', 1, message);
      context.observe(message);
      context.startWork('w', message, message);
      for (const write of [() => context.put('c', message), () => context.append(message)]) write();
    });
    const given = [...effects, ...writes].flatMap((effect) =>
      Object.values(effect).filter((v) => typeof v === 'object'),
    );
    expect(given).toHaveLength(9);
    for (const one of given) expect(one).toBe(message);
  });

  it('throws on mutation with freeze isolation', () => {
    const bench = new Bench('freeze');
    for (const say of [
      (context: Turn, message: Message) => context.send('n/b', message),
      (context: Turn, message: Message) => context.observe(message as Observation),
      (context: Turn, message: Message) => context.put('c', message as never),
    ]) {
      const message = { type: 'tick', list: [1] };
      bench.take((context) => say(context, message));
      expect(() => message.list.push(2)).toThrow(TypeError);
    }
    const date = { type: 'tick', at: new Date(0) };
    bench.take((context) => expect(() => context.send('n/b', date)).toThrow('message.at: an instance of Date'));
  });
});

describe('a context during its turn', () => {
  it('returns both clocks in milliseconds, and the actor itself as sender if there is no message', () => {
    const bench = new Bench();
    bench.take((context) => expect([context.nowMs(), context.wallMs(), context.sender]).toEqual([5.5, 7250, 'm/b']));
    bench.turn.start(bench.cell, undefined);
    expect([bench.turn.sender, bench.turn.answers, bench.turn.answerTag]).toEqual(['n/a', 0, null]);
    expect(() => bench.turn.stash()).toThrow('no message to stash');
    expect(() => bench.turn.reply(tick)).toThrow('no message to reply to');
  });

  it('exposes its node and incarnation, and fires fault points only if the host does', () => {
    const bench = new Bench();
    bench.take((context) =>
      expect([context.node, context.incarnation, context.faultPoint('p')]).toEqual(['n', 1, false]),
    );
    const simulated = new Bench('copy', { faultPoint: (name) => name === 'p' });
    simulated.take((context) => expect(['p', 'q'].map((name) => context.faultPoint(name))).toEqual([true, false]));
  });

  it('replies to a plain message with correlation 0, not -0', () => {
    const { effects } = new Bench().take((context) => context.reply(tick));
    expect(effects).toMatchObject([{ kind: 'send', to: 'm/b' }]);
    expect((effects[0] as { correlation: number }).correlation).toBe(0);
  });

  it('rejects a ReplyTo with negative or fractional numbers', () => {
    new Bench().take((context) => {
      for (const wrong of [{ toIncarnation: -1 }, { questionId: -1 }, { questionId: 0.5 }]) {
        const replyTo = { to: 'm/b', toIncarnation: 0, questionId: 0, ...wrong };
        expect(() => context.answer(replyTo, tick)).toThrow('needs the unmodified object that replyTo() returned');
      }
    });
  });

  it('distinguishes timers from children with the same name', () => {
    new Bench().take((context) => {
      context.setTimer('x', 1, tick);
      context.spawn('x', idle, null);
      expect(context.hasTimer('x')).toBe(true);
      context.spawn('y', idle, null);
      expect(context.hasTimer('y')).toBe(false);
    });
  });

  it('reports the pending and durable LSNs', () => {
    new Bench().take(({ storage }) => expect([storage.pendingLsn(), storage.durableLsn()]).toEqual([8, 5]));
  });

  it('can stop only itself and its descendants, and watch only local actors', () => {
    new Bench().take((context) => {
      for (const actor of ['n/a', 'n/a/x', 'n/a/x/y']) context.stop(actor);
      for (const actor of ['n/b', 'n/ab', 'm/a/x']) expect(() => context.stop(actor)).toThrow('cannot stop');
      context.watch('n/b');
      for (const actor of ['m/b', 'nn/b']) expect(() => context.watch(actor)).toThrow('is on another node');
    });
  });
});

describe("an actor's log", () => {
  it('has indexes consistent with its writes, and ignores turns that threw', async () => {
    const command = fc.record({ kind: fc.constantFrom('append', 'append', 'truncate', 'compact'), n: fc.nat(4) });
    const turns = fc.array(fc.record({ throws: fc.boolean(), commands: fc.array(command, { maxLength: 6 }) }));
    await fc.assert(
      fc.property(turns, (taken) => {
        const bench = new Bench();
        const { turn, cell } = bench;
        const written = new WrittenState();
        for (const { throws, commands } of taken) {
          turn.start(cell, undefined);
          expect(turn.lastIndex()).toBe(written.lastIndexOf('a'));
          for (const { kind, n } of commands) {
            const lastIndex = turn.lastIndex();
            if (kind === 'append') expect(turn.append(n)).toBe(lastIndex + 1);
            else if (kind === 'compact') turn.compact(lastIndex + 1 - Math.min(n, lastIndex));
            else turn.truncate(Math.max(1, lastIndex + 2 - n));
          }
          if (throws) {
            turn.abandon();
            continue;
          }
          const { writes, lastIndex } = turn.finish();
          for (const write of writes) written.apply(write);
          expect(lastIndex).toBe(written.lastIndexOf('a'));
          cell.lastIndex = lastIndex;
        }
      }),
    );
  });

  it('is written in order as one record, without no-op writes', () => {
    const { writes, lastIndex } = new Bench().take(({ storage }) => {
      for (const entry of ['x', 'y', 'z']) storage.append(entry);
      storage.truncate(4);
      storage.truncate(3);
      storage.compact(1);
      storage.snapshot('s');
      storage.delete('c');
    });
    expect(writes.map(({ kind }) => kind)).toEqual([
      'append',
      'append',
      'append',
      'truncate',
      'compact',
      'snapshot',
      'delete',
    ]);
    expect(lastIndex).toBe(2);
  });
});
