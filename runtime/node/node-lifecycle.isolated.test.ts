import { appendFileSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { actor } from '../actor/actor.js';
import type { Plain } from '../schema/data.js';
import type { WorkPort } from '../ports.js';
import { messages, t } from '../schema/schema.js';
import { readJournal } from './journal/journal-files.js';
import { startNode, type NodeEvent, type NodeOptions, type RunningNode, type WorkHost } from './index.js';

let directory: string;
let node: RunningNode | undefined;

beforeEach(() => (directory = mkdtempSync(join(tmpdir(), 'orrery-node-'))));
afterEach(async () => {
  await node?.stop();
  vi.useRealTimers();
  rmSync(directory, { recursive: true, force: true });
});

const Orders = messages('orders', {
  begin: { n: t.int },
  cancel: { workId: t.int },
  fail: {},
  wake: {},
  done: { n: t.int },
});

const worker = actor(Orders, {
  init: () => ({ done: 0, list: [1] }),
  on: {
    begin(context, _state, { n }) {
      context.observe({ type: 'begun', n });
      context.reply({ type: 'done', n: context.startWork('count', { n }) });
    },
    cancel: (context, _state, { workId }) => context.cancelWork(workId),
    wake: (context) => context.observe({ type: 'awake' }),
    fail: (context) => context.setTimer('wake', 1, { type: 'wake' }),
  },
  signals: {
    workDone: (_context, state) => void state.done++,
    stopping(context, state) {
      context.save(state);
      context.observe({ type: 'stopped', done: state.done });
    },
  },
});

const failing = actor(Orders, {
  init: () => ({}),
  on: {
    fail() {
      throw new Error('on purpose');
    },
  },
});

async function start(options: Partial<NodeOptions> = {}): Promise<RunningNode> {
  const supervision = { strategy: 'escalate', maxRestarts: 1, withinMs: 1 } as const;
  node = await startNode({
    node: 'n1',
    cluster: 'test',
    actors: [
      { name: 'worker', definition: worker, params: null },
      { name: 'failing', definition: failing, params: null, supervision },
    ],
    listen: { host: '127.0.0.1', port: 0 },
    peers: {},
    dataDirectory: directory,
    ...options,
  });
  return node;
}

const observedTypes = (): readonly string[] =>
  readJournal(directory).records.map(({ observation }) => observation.type);
const POLL_OPTIONS = { timeout: 20_000, interval: 5 };

/** Records the calls that it receives, and never finishes any work. */
class NotingWorker implements WorkPort {
  readonly asked: Plain[] = [];
  host: WorkHost | undefined;
  of(host: WorkHost): this {
    this.host = host;
    return this;
  }
  start = (workId: number, kind: string, input: Plain): void => void this.asked.push(['start', workId, kind, input]);
  cancel(workId: number): void {
    this.asked.push(['cancel', workId]);
    if (workId === 2) throw new Error('it cannot be ended');
  }
}

describe('the work of a node', () => {
  it('starts once earlier observations are durable, and never if it was cancelled before then', async () => {
    const work = new NotingWorker();
    const events: NodeEvent[] = [];
    const running = await start({ event: (event) => events.push(event), work: (host) => work.of(host) });
    const client = running.connect(() => undefined);
    const tell = (message: { type: string; [field: string]: Plain }): void => void client.ask('worker', message);
    tell({ type: 'begin', n: 7 });
    tell({ type: 'cancel', workId: 1 });
    tell({ type: 'begin', n: 8 });
    tell({ type: 'begin', n: 9 });
    expect(work.asked).toEqual([]);
    await expect
      .poll(() => work.asked, POLL_OPTIONS)
      .toEqual([
        ['start', 2, 'count', { n: 8 }],
        ['start', 3, 'count', { n: 9 }],
      ]);
    tell({ type: 'cancel', workId: 2 });
    tell({ type: 'cancel', workId: 3 });
    await expect
      .poll(() => work.asked.slice(2), POLL_OPTIONS)
      .toEqual([
        ['cancel', 2],
        ['cancel', 3],
      ]);
    expect(events).toEqual([{ type: 'work-not-cancelled', workId: 2, error: new Error('it cannot be ended') }]);
    const last = readJournal(directory).records.at(-1)!;
    expect(work.host!.lamport()).toBeGreaterThan(last.lamport);
  });
});

describe('a node that halts', () => {
  it('reports the reason once, closes its port, and fires no more timers', async () => {
    const reasons: string[] = [];
    const { port } = await start({ halted: (reason) => reasons.push(reason) });
    expect(port).toBeGreaterThan(0);
    const client = node!.connect(() => undefined);
    client.ask('worker', { type: 'fail' });
    client.ask('failing', { type: 'fail' });
    client.ask('failing', { type: 'fail' });
    expect(reasons).toEqual([expect.stringContaining('failing')]);
    await expect.poll(() => node!.port, POLL_OPTIONS).toBe(0);
    await node!.stop();
    expect(observedTypes()).not.toContain('awake');
    expect(readdirSync(directory).sort()).toEqual(['log', 'observations.jsonl', 'owner.json']);
  });

  it("stops writing if another machine has taken its directory, and leaves that machine's lock alone", async () => {
    vi.useFakeTimers({ toFake: ['setInterval', 'clearInterval'] });
    const reasons: string[] = [];
    await start({ halted: (reason) => reasons.push(reason) });
    const lock = join(directory, '.lock');
    const thief = '4711 1 other-machine pid:[1] - far-host\n';
    writeFileSync(lock, thief);
    vi.advanceTimersByTime(1000);
    expect(reasons).toEqual([expect.stringMatching(/process 4711 on host far-host has taken the data directory/)]);
    const log = join(directory, 'log', 'wal-1.log');
    const before = readFileSync(log);
    await node!.stop();
    expect(readFileSync(log)).toEqual(before);
    expect(readFileSync(lock, 'utf8')).toBe(thief);
  });
});

describe('a node that stops', () => {
  it("releases its actors' final outputs after making them durable", async () => {
    await start();
    await node!.stop();
    expect(observedTypes()).toContain('stopped');
  });
});

describe('a running node', () => {
  it("returns a copy of an actor's state", async () => {
    await start();
    const seen = node!.stateOf('worker') as { list: number[] };
    seen.list.push(2);
    expect(node!.stateOf('worker')).toEqual({ done: 0, list: [1] });
    expect(node!.stateOf('nobody')).toBeUndefined();
  });

  it('reports a journal line that a crash cut short', async () => {
    await (await start()).stop();
    appendFileSync(join(directory, 'observations.jsonl'), '{"kind"');
    const events: NodeEvent[] = [];
    await start({ event: (event) => events.push(event) });
    expect(events).toEqual([{ type: 'journal-repaired', tornBytes: 7 }]);
  });
});
