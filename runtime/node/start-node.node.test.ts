import { cpSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { freePort } from '../../test-support/free-port.js';
import { actor } from '../actor/actor.js';
import type { ObservedRecord } from '../actor/observation.js';
import { messages, t } from '../schema/schema.js';
import { inCausalOrder } from './journal/causal-order.js';
import { readJournal } from './journal/journal-files.js';
import { startNode, type NodeEvent, type NodeOptions, type RunningNode } from './index.js';

let directory: string;
const running: RunningNode[] = [];

beforeEach(() => (directory = mkdtempSync(join(tmpdir(), 'orrery-node-'))));
afterEach(async () => {
  for (const node of running.splice(0)) await node.stop();
  rmSync(directory, { recursive: true, force: true });
});

const counting = messages('counting', {
  add: { by: t.int, tell: t.string },
  told: { total: t.int },
  work: {},
});

/** Keeps a durable counter, emits an observation for each change, and optionally notifies another node. */
const counter = actor(counting, {
  init: () => ({ total: 0 }),
  on: {
    add(context, state, { by, tell }) {
      state.total += by;
      context.save(state);
      context.observe({ type: 'added', total: state.total });
      if (tell !== '') context.send(tell, { type: 'told', total: state.total });
      context.reply({ type: 'told', total: state.total });
    },
    told: (context, _state, { total }) => context.observe({ type: 'heard', total }),
    work: (context) => void context.startWork('odd', null),
  },
  signals: {
    workDone: (context, _state, _work, result) => context.observe({ type: 'worked', ok: result.ok }),
  },
});

/**
 * Another spelling of 127.0.0.1 that `isLoopback` does not recognise. It lets tests trigger the checks for non-loopback
 * hosts without leaving this machine.
 */
const EXPOSED = '127.1';

async function start(node: string, options: Partial<NodeOptions> = {}): Promise<RunningNode> {
  const started = await startNode({
    node,
    cluster: 'test',
    actors: [{ name: 'counter', definition: counter, params: null }],
    listen: { host: '127.0.0.1', port: 0 },
    peers: {},
    dataDirectory: join(directory, node),
    limits: { minBackoffMs: 5, maxBackoffMs: 20 },
    ...options,
  });
  running.push(started);
  return started;
}

async function until(what: string, holds: () => boolean): Promise<void> {
  for (let i = 0; i < 4000; i++) {
    if (holds()) return;
    await new Promise((resolve) => setTimeout(resolve, 5));
  }
  throw new Error(`never happened: ${what}`);
}

async function ask(node: RunningNode, by: number, tell = ''): Promise<number> {
  return new Promise((resolve) => {
    const client = node.connect((_, message) => {
      client.close();
      resolve((message as unknown as { total: number }).total);
    });
    client.ask('counter', { type: 'add', by, tell });
  });
}

function observed(node: string, type: string): readonly ObservedRecord[] {
  return readJournal(join(directory, node)).records.filter(({ observation }) => observation.type === type);
}

describe('a node', () => {
  it('replies to local clients, and recovers its stored state after a restart', async () => {
    const first = await start('n1');
    expect(await ask(first, 3)).toBe(3);
    expect(await ask(first, 4)).toBe(7);
    expect(first.stateOf('counter')).toEqual({ total: 7 });
    await first.stop();
    const second = await start('n1');
    expect(second.incarnation).toBe(2);
    expect(await ask(second, 1)).toBe(8);
  });

  it('refuses to send a message that is not plain data, and names the field', async () => {
    const sloppy = actor(counting, {
      init: () => ({}),
      on: {
        add: (context) => context.send('n2/counter', { type: 'told', total: new Date(0) as unknown as number }),
      },
    });
    const events: NodeEvent[] = [];
    const node = await start('n1', {
      actors: [{ name: 'counter', definition: sloppy, params: null }],
      event: (event) => events.push(event),
    });
    const client = node.connect(() => {});
    client.ask('counter', { type: 'add', by: 1, tell: '' });
    await until('the turn fails', () => events.some(({ type }) => type === 'actor-failed'));
    const failed = events.find((event) => event.type === 'actor-failed');
    expect(String(failed?.error)).toContain(
      'n1/counter sends told to n2/counter, which is not plain data: message.total: an instance of Date is not plain data',
    );
    expect(events.some(({ type }) => type === 'message-dropped')).toBe(false);
  });

  it('reports an undeliverable ask to the client and the log, and counts it', async () => {
    const events: NodeEvent[] = [];
    const node = await start('n1', { event: (event) => events.push(event) });
    const answers = new Map<number, unknown>();
    const client = node.connect((questionId, message) => answers.set(questionId, message));
    const asked = [
      client.ask('countre', { type: 'add', by: 1, tell: '' }),
      client.ask('counter', { type: 'ad', by: 1, tell: '' }),
      client.ask('counter', { type: 'add', by: 'one', tell: '' }),
      client.ask('countre', { type: 'add', by: 2, tell: '' }),
    ];
    expect(answers.size).toBe(0);
    await until('all are answered', () => answers.size === asked.length);
    const nobody = { type: 'dead-letter', reason: 'no-such-actor', to: 'n1/countre', detail: '' };
    const malformed = { type: 'dead-letter', reason: 'malformed', to: 'n1/counter' };
    expect(asked.map((questionId) => answers.get(questionId))).toEqual([
      nobody,
      { ...malformed, detail: 'counting.type: unknown message type "ad"' },
      { ...malformed, detail: 'counting.add.by: expected a safe integer, got string' },
      nobody,
    ]);
    expect([...node.deadLetterCounts]).toEqual([
      ['no-such-actor', 2],
      ['malformed', 2],
    ]);
    // Each kind of dead letter is reported only once.
    expect(events.filter(({ type }) => type === 'dead-letter')).toMatchObject([
      { reason: 'no-such-actor', from: client.address, message: 'add' },
      { reason: 'malformed', message: 'ad' },
      { reason: 'malformed', message: 'add' },
    ]);
  });

  it('does not report dead letters between its actors during shutdown', async () => {
    const polite = actor(counting, {
      init: () => ({}),
      on: {},
      signals: { stopping: (context) => context.send(`${context.node}/first`, { type: 'work' }) },
    });
    const events: NodeEvent[] = [];
    const actors = ['first', 'second', 'third'].map((name) => ({ name, definition: polite, params: null }));
    const node = await start('n1', { actors, event: (event) => events.push(event) });
    await node.stop();
    expect(node.deadLetters).toBeGreaterThan(0);
    expect(events).toEqual([]);
  });

  it("returns an ask's id before the reply can arrive", async () => {
    const node = await start('n1');
    const answered: number[] = [];
    const client = node.connect((questionId) => answered.push(questionId));
    const asked = [1, 2, 3].map((by) => client.ask('counter', { type: 'add', by, tell: '' }));
    expect(answered).toEqual([]);
    await until('all are answered', () => answered.length === 3);
    expect(answered).toEqual(asked);
  });

  it('journals an observation before sending any message that follows it', async () => {
    const early: number[] = [];
    const n2 = await start('n2', {
      peers: { n1: { host: '127.0.0.1', port: await freePort() } },
      observed({ observation }) {
        if (observation.type !== 'heard') return;
        const isKnown = observed('n1', 'added').some((record) => record.observation['total'] === observation['total']);
        if (!isKnown) early.push(Number(observation['total']));
      },
    });
    const n1 = await start('n1', { peers: { n2: { host: '127.0.0.1', port: n2.port } } });
    const client = n1.connect(() => undefined);
    for (let i = 0; i < 200; i++) client.ask('counter', { type: 'add', by: 1, tell: 'n2/counter' });
    await until('n2 hears of all', () => observed('n2', 'heard').length === 200);
    expect(early).toEqual([]);
    const order = inCausalOrder([readJournal(join(directory, 'n2')), readJournal(join(directory, 'n1'))]);
    const position = (type: string, total: number): number =>
      order.findIndex(({ observation }) => observation.type === type && observation['total'] === total);
    for (let total = 1; total <= 200; total++) expect(position('added', total)).toBeLessThan(position('heard', total));
  });

  it('continues its step count and Lamport clock across restarts', async () => {
    for (let round = 1; round <= 3; round++) {
      const node = await start('n1');
      await ask(node, 1);
      await node.stop();
    }
    const { records, headers } = readJournal(join(directory, 'n1'));
    expect(headers.map(({ incarnation }) => incarnation)).toEqual([1, 2, 3]);
    for (const [i, record] of records.entries()) {
      const before = records[i - 1];
      if (before === undefined) continue;
      expect(record.lamport).toBeGreaterThan(before.lamport);
      expect(record.step).toBeGreaterThanOrEqual(before.step);
    }
  });

  it('fails work if there is no executor', async () => {
    const node = await start('n1');
    node.connect(() => undefined).ask('counter', { type: 'work' });
    await until('the work ends', () => observed('n1', 'worked').length === 1);
    expect(observed('n1', 'worked')[0]?.observation['ok']).toBe(false);
  });

  it('fails work if the executor throws or returns an invalid result', async () => {
    const answers = [undefined, { ok: true }, { ok: true, value: new Date(0) }, { ok: false, error: 5 }];
    let left = answers.length;
    const node = await start('n1', {
      work: ({ done }) => ({
        start(workId) {
          if (left === 0) throw new Error('no more');
          setImmediate(done, workId, answers[--left] as never);
        },
        cancel: () => undefined,
      }),
    });
    const client = node.connect(() => undefined);
    for (let i = 0; i <= answers.length; i++) client.ask('counter', { type: 'work' });
    await until('all ends', () => observed('n1', 'worked').length === answers.length + 1);
    expect(observed('n1', 'worked').map(({ observation }) => observation['ok'])).not.toContain(true);
  });

  it('releases all resources when it stops', async () => {
    const node = await start('n1');
    await ask(node, 1);
    await node.stop();
    await node.stop();
    expect(readdirSync(join(directory, 'n1')).sort()).toEqual(['log', 'observations.jsonl', 'owner.json']);
  });
});

describe('a node that cannot start', () => {
  it('names the process that uses its directory', async () => {
    await start('n1');
    await expect(start('n1')).rejects.toThrow(`in use by process ${process.pid}`);
  });

  it('names the address that is taken, and releases its directory', async () => {
    const { port } = await start('n1');
    const listen = { host: '127.0.0.1', port };
    await expect(start('n2', { listen })).rejects.toThrow(`cannot listen on 127.0.0.1:${port}`);
    await start('n2');
  });

  it.each([
    [
      'its work executor cannot be created',
      {
        work: () => {
          throw new Error('no such queue');
        },
      },
      'no such queue',
    ],
    ['its certificates are invalid', { tls: { ca: 'x', cert: 'y', key: 'z' } }, 'tls: these cannot be used together'],
    ['an address is exposed', { listen: { host: EXPOSED, port: 0 } }, 'not a loopback address'],
  ])('leaves nothing behind if %s', async (_, options, message) => {
    await expect(start('n1', options)).rejects.toThrow(message);
    expect((await start('n1')).incarnation).toBe(1);
  });

  it('refuses the directory of another node or cluster, and changes nothing in it', async () => {
    await (await start('n1')).stop();
    const dataDirectory = join(directory, 'n1');
    const before = readFileSync(join(dataDirectory, 'observations.jsonl'));
    await expect(start('n2', { dataDirectory })).rejects.toThrow(
      /belongs to node n1 of cluster test \(.*owner\.json\), and this is node n2 of cluster test; give/,
    );
    await expect(start('n1', { cluster: 'other' })).rejects.toThrow('and this is node n1 of cluster other');
    expect(readFileSync(join(dataDirectory, 'observations.jsonl'))).toEqual(before);
    expect((await start('n1')).incarnation).toBe(2);
  });

  it('uses the journal to find the owner of a directory that has no owner.json', async () => {
    await (await start('n1')).stop();
    const dataDirectory = join(directory, 'n1');
    rmSync(join(dataDirectory, 'owner.json'));
    await expect(start('n2', { dataDirectory })).rejects.toThrow(/belongs to node n1, which wrote observations\.jsonl/);
    await (await start('n1')).stop();
    await expect(start('n2', { dataDirectory })).rejects.toThrow('owner.json');
  });

  it('explains how to fix a damaged owner.json', async () => {
    await (await start('n1')).stop();
    const file = join(directory, 'n1', 'owner.json');
    writeFileSync(file, '{"format":1,"clu');
    await expect(start('n1')).rejects.toThrow(/owner\.json is damaged.*write \{"format":1,/);
  });

  it('refuses to start if its log is missing or is an old copy', async () => {
    await (await start('n1')).stop();
    const log = join(directory, 'n1', 'log');
    cpSync(log, join(directory, 'earlier'), { recursive: true });
    await (await start('n1')).stop();
    rmSync(log, { recursive: true });
    await expect(start('n1')).rejects.toThrow(
      /n1: the write-ahead log \(log\/wal-\*\.log\) is missing or empty, but observations\.jsonl shows incarnation 2: .*Put back/,
    );
    rmSync(log, { recursive: true });
    cpSync(join(directory, 'earlier'), log, { recursive: true });
    await expect(start('n1')).rejects.toThrow('ends with incarnation 1, but observations.jsonl shows incarnation 2');
    rmSync(log, { recursive: true });
    writeFileSync(join(directory, 'n1', 'observations.jsonl'), '{"kind":"hea');
    await expect(start('n1')).rejects.toThrow('shows incarnation 1: the node has lost');
  });

  it('reports where its journal is damaged', async () => {
    await (await start('n1')).stop();
    const file = join(directory, 'n1', 'observations.jsonl');
    const bytes = readFileSync(file);
    bytes[20]! ^= 1;
    writeFileSync(file, bytes);
    await expect(start('n1')).rejects.toThrow(`${file}:1: `);
  });

  it('reports an invalid id', async () => {
    await expect(start('n/1')).rejects.toThrow('"n/1" is not a node id');
    await expect(start('x'.repeat(60))).rejects.toThrow('is not a node id');
  });

  it('refuses a non-loopback address without TLS', async () => {
    await expect(start('n1', { listen: { host: EXPOSED, port: 0 } })).rejects.toThrow('not a loopback address');
  });

  it('reports that its log is damaged', async () => {
    const node = await start('n1');
    for (let i = 0; i < 50; i++) await ask(node, 1);
    await node.stop();
    const log = join(directory, 'n1', 'log');
    for (const name of readdirSync(log)) {
      const bytes = readFileSync(join(log, name));
      const middle = Math.floor(bytes.length / 2);
      bytes[middle] = (bytes[middle] ?? 0) ^ 0xff;
      writeFileSync(join(log, name), bytes);
    }
    const events: NodeEvent[] = [];
    await expect(start('n1', { event: (event) => events.push(event) })).rejects.toThrow(/damaged|checksum/);
  });
});

it('does not repeat a unique id after the data directory is emptied', async () => {
  const definition = actor(messages('ids', {}), {
    init: () => ({ id: '' }),
    start: (context, state) => void (state.id = context.uniqueId()),
    on: {},
  });
  const ids = new Set();
  for (let count = 0; count < 2; count++) {
    const node = await start('n1', { actors: [{ name: 'ids', definition, params: null }] });
    ids.add(node.stateOf('ids', ({ id }) => id));
    await node.stop();
    rmSync(join(directory, 'n1'), { recursive: true });
  }
  expect(ids.size).toBe(2);
});
