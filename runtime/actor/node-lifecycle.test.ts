import { describe, expect, it } from 'vitest';
import { actor, type ActorSpec, type AnyActorDefinition } from './actor.js';
import type { Context } from './context.js';
import type { Envelope } from './envelope.js';
import { HandDrivenNode } from './hand-driven-node.fixture.js';
import { messages } from '../schema/schema.js';
import type { NodeStorage, StorageEvents } from '../storage/storage.js';

const Probe = messages('probe', { write: {}, act: {}, fail: {} });

/** An actor that runs a callback when it receives `act`. */
function acting(act: (context: Context) => void, name = 'a'): ActorSpec {
  const definition = actor(Probe, { init: () => null, on: { act: (context) => act(context as Context) } });
  return { name, definition, params: null };
}

describe('the start of a node', () => {
  /** Creates a node that has finished recovery. The test decides when its writes become durable. */
  function opened(options: { leastIncarnation?: number } = {}): {
    bench: HandDrivenNode;
    started: number[];
    durable: (lsn: number) => void;
  } {
    const started: number[] = [];
    let reported: StorageEvents | undefined;
    const log: Partial<NodeStorage> = {
      lastLsn: 42,
      durableLsn: 42,
      open: () => reported?.recovered({ actors: new Map(), lastLsn: 41, incarnation: 6, tornBytes: 13 }),
      appendIncarnation: (incarnation) => (started.push(incarnation), 42),
    };
    const storage = (events: StorageEvents): NodeStorage => {
      reported = events;
      return log as NodeStorage;
    };
    const bench = new HandDrivenNode([acting((context) => context.reply({ type: 'act' }))], { storage, ...options });
    return { bench, started, durable: (lsn) => reported?.durable(lsn) };
  }

  it('completes and is reported once the new incarnation is durable, and earlier messages are dropped', () => {
    const { bench, started, durable } = opened();
    expect(started).toEqual([7]);
    durable(41);
    bench.tell('n1/a', { type: 'act' });
    expect([bench.node.status, bench.observed, bench.sent]).toEqual(['opening', [], []]);
    expect(Object.fromEntries(bench.node.deadLetterCounts)).toEqual({ 'not-up': 1 });
    durable(42);
    expect(bench.node.status).toBe('up');
    expect(bench.observed.map(({ observation }) => observation)).toEqual([
      { type: 'node-started', incarnation: 7, recoveredLsn: 41, tornBytes: 13 },
    ]);
    bench.tell('n1/a', { type: 'act' });
    expect(bench.sent).toMatchObject([{ incarnation: 7, to: 'n2/peer' }]);
  });

  it('uses an incarnation of at least leastIncarnation', () => {
    expect(opened({ leastIncarnation: 9 }).started).toEqual([9]);
    expect(opened({ leastIncarnation: 3 }).started).toEqual([7]);
  });
});

describe('node incarnations', () => {
  it('generate ids that are unique across incarnations and nodes', () => {
    const ids: string[] = [];
    const actors = [acting((context) => void ids.push(context.uniqueId(), context.uniqueId()))];
    for (const options of [{ incarnations: 0 }, { incarnations: 1 }, { incarnations: 0, node: 'n2' }]) {
      const bench = new HandDrivenNode(actors, options);
      for (let n = 0; n < 2; n++) bench.tell(`${options.node ?? 'n1'}/a`, { type: 'act' });
    }
    expect(new Set(ids).size).toBe(12);
  });

  it('halt a node that receives a reply to a future incarnation, because it has lost its disk', () => {
    const bench = new HandDrivenNode([acting(() => undefined)], { incarnations: 4 });
    bench.tell('n1/a', { type: 'act' }, { toIncarnation: 5 });
    expect(bench.halted).toBe('');
    bench.tell('n1/a', { type: 'act' }, { toIncarnation: 6 });
    expect(bench.halted).toMatch(/disk of n1 has been lost or replaced: it is at incarnation 5, but n2\/peer .* 6;/);
  });

  it('reject replies to an earlier incarnation, even from the same node', () => {
    const answer = (toIncarnation: number): ActorSpec =>
      acting((context) => context.answer({ to: 'n1/b', toIncarnation, questionId: 1 }, { type: 'act' }));
    const reasons = [4, 5].map((toIncarnation) => {
      const bench = new HandDrivenNode([answer(toIncarnation), acting(() => undefined, 'b')], { incarnations: 4 });
      bench.tell('n1/a', { type: 'act' });
      return [...bench.node.deadLetterCounts.keys()];
    });
    expect(reasons).toEqual([['other-incarnation'], ['late-answer']]);
  });
});

describe('a recovered actor', () => {
  const stored = { cells: new Map([['c', 7]]), log: { firstIndex: 3, entries: ['three'] }, snapshot: 'all' };
  const found = new Map([['a', stored]]);

  it('starts from its stored data, while an actor that stored nothing starts fresh', () => {
    const definition = actor(Probe, {
      init: (): { from: unknown } => ({ from: 'nothing' }),
      recover: (durable) => ({ from: durable }),
      on: {},
    });
    const actors = ['a', 'b'].map((name) => ({ name, definition, params: null }));
    const bench = new HandDrivenNode(actors, { found, incarnations: 1 });
    expect([bench.node.stateOf('a'), bench.node.stateOf('b')]).toEqual([{ from: stored }, { from: 'nothing' }]);
  });

  it("depends on all earlier writes when respawned, while a new actor depends only on its parent's", () => {
    const child = actor(Probe, {
      init: () => null,
      start: (context) => context.send('n2/peer', { type: 'act' }),
      on: {},
    });
    const parent = acting((context) => {
      for (const name of ['old', 'new']) context.spawn(name, child, null);
    }, 'parent');
    const writer = acting((context) => context.storage.put('c', 1), 'writer');
    const bench = new HandDrivenNode([parent, writer], { found: new Map([['parent/old', stored]]), incarnations: 1 });
    bench.tell('n1/writer', { type: 'act' });
    bench.tell('n1/parent', { type: 'act' });
    expect(bench.sent.map(({ from }) => from)).toEqual(['n1/parent/new']);
    bench.storage.sync();
    expect(bench.sent.map(({ from }) => from)).toEqual(['n1/parent/new', 'n1/parent/old']);
  });
});

describe('stopping a node', () => {
  /** An actor with children. The actor and each child write to storage and send a message when they stop. */
  const family = (names: readonly string[]): AnyActorDefinition =>
    actor(Probe, {
      init: () => null,
      start(context) {
        for (const name of names) context.spawn(name, family([]), null);
        context.setTimer('t', 1, { type: 'act' });
      },
      on: { act: (context) => context.observe({ type: 'acts' }) },
      signals: {
        stopping(context) {
          context.storage.put('c', 1);
          context.send('n2/peer', { type: 'act' });
        },
      },
    });
  const actors = [
    { name: 'a', definition: family(['x', 'y']), params: null },
    { name: 'b', definition: family([]), params: null },
  ];

  it('stops its actors in reverse order, and releases their last messages once durable', () => {
    const bench = new HandDrivenNode(actors);
    bench.node.stop();
    expect([bench.node.status, bench.sent]).toEqual(['stopped', []]);
    bench.storage.sync();
    expect(bench.sent.map(({ from }) => from)).toEqual(['n1/b', 'n1/a/y', 'n1/a/x', 'n1/a']);
  });

  it('runs no more turns after a halt, not even for timers, work or stop', () => {
    const bench = new HandDrivenNode(actors);
    const timers = [...bench.timers.keys()];
    bench.tell('n1/a', { type: 'act' }, { toIncarnation: 9 });
    expect(bench.node.status).toBe('halted');
    const { step } = bench.node;
    for (const token of timers) bench.node.timerFired(token);
    bench.node.workDone(1, { ok: true, value: null });
    bench.node.stop();
    bench.storage.sync();
    expect([bench.node.status, bench.node.step, bench.sent]).toEqual(['halted', step, []]);
  });
});

describe('a turn', () => {
  it('holds an ask until its writes are durable, like any message', () => {
    const bench = new HandDrivenNode([
      acting((context) => {
        context.storage.put('c', 1);
        context.ask('n2/b', { type: 'act' }, { timeoutMs: 5 });
      }),
    ]);
    bench.tell('n1/a', { type: 'act' });
    expect(bench.sent).toEqual([]);
    bench.storage.sync();
    expect(bench.sent).toMatchObject([{ to: 'n2/b', correlation: 1 }]);
    expect(bench.node.waits()).toEqual(['a waits for a reply from n2/b']);
  });

  it('completes before the next one starts, even if a port calls back synchronously', () => {
    let turns = 0;
    const bench = new HandDrivenNode([
      acting((context) => {
        turns++;
        for (const part of ['first', 'last']) context.send('n2/b', { type: `${part} ${turns}` });
      }),
    ]);
    const said: string[] = [];
    const send = ({ message }: Envelope): void => {
      said.push(message.type);
      if (message.type === 'first 1') bench.tell('n1/a', { type: 'act' });
    };
    Object.assign(bench.node.ports.network, { send });
    bench.tell('n1/a', { type: 'act' });
    expect(said).toEqual(['first 1', 'last 1', 'first 2', 'last 2']);
  });

  it('can stop or unwatch an actor that does not exist', () => {
    const bench = new HandDrivenNode([
      acting((context) => {
        context.stop(`${context.self}/nobody`);
        context.unwatch('n1/nobody');
        context.observe({ type: 'acts' });
      }),
    ]);
    bench.tell('n1/a', { type: 'act' });
    expect([bench.types(), bench.node.status]).toEqual([['acts'], 'up']);
  });

  it('is reported to beforeTurn with its step and message type', () => {
    const reported: string[] = [];
    const beforeTurn = (step: number, path: string, what: string): void =>
      void reported.push(`${step} ${path} ${what}`);
    const definition = actor(Probe, { init: () => null, start: () => undefined, on: { act: () => undefined } });
    const bench = new HandDrivenNode([{ name: 'a', definition, params: null }], { beforeTurn, stepsBefore: 4 });
    bench.tell('n1/a', { type: 'act' });
    expect(reported).toEqual(['5 a start', '6 a act']);
  });
});

describe('a node with a turn guard', () => {
  it('calls the guard at the start and end of each turn, even one that fails', () => {
    const reported: string[] = [];
    const definition = actor(Probe, {
      init: () => null,
      on: {
        act: () => void reported.push('acts'),
        fail() {
          throw new Error('on purpose');
        },
      },
    });
    const bench = new HandDrivenNode([{ name: 'a', definition, params: null }]);
    const { step } = bench.node;
    const enter = (node: string, path: string, at: number): void => void reported.push(`${node}/${path} ${at - step}`);
    Object.assign(bench.node.ports, { guard: { enter, leave: () => void reported.push('leaves') } });
    for (const type of ['act', 'fail', 'act']) bench.tell('n1/a', { type });
    expect(reported).toEqual(['n1/a 1', 'acts', 'leaves', 'n1/a 2', 'leaves', 'n1/a 3', 'acts', 'leaves']);
  });
});

describe('the durable signal', () => {
  it('goes only to actors with pending writes, until all their writes are durable', () => {
    const definition = actor(Probe, {
      init: () => ({ received: [] as number[] }),
      on: { write: (context) => context.storage.put('c', 1) },
      signals: { durable: (_context, state, lsn) => void state.received.push(lsn) },
    });
    const bench = new HandDrivenNode(['a', 'b', 'c'].map((name) => ({ name, definition, params: null })));
    const reported = (): unknown[] =>
      ['a', 'b', 'c'].map((name) => (bench.node.stateOf(name) as { received: number[] }).received.splice(0));
    const first = bench.storage.lastLsn + 1;
    for (const name of ['a', 'a', 'b']) bench.tell(`n1/${name}`, { type: 'write' });
    bench.storage.sync(first);
    expect(reported()).toEqual([[first], [first], []]);
    bench.storage.sync(first + 1);
    expect(reported()).toEqual([[first + 1], [first + 1], []]);
    bench.storage.sync(first + 2);
    expect(reported()).toEqual([[], [first + 2], []]);
    bench.tell('n1/c', { type: 'write' });
    bench.storage.sync();
    expect(reported()).toEqual([[], [], [first + 3]]);
  });
});
