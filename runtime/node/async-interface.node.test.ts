import { join } from 'node:path';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { temporaryFolder } from '../../tasks/open-schedulers.fixture.js';
import { freePort } from '../../test-support/free-port.js';
import { actor } from '../actor/actor.js';
import { messages, t } from '../schema/schema.js';
import { startNode } from './index.js';

const Box = messages('box', {
  keep: { value: t.plain, note: t.optional(t.string) },
  show: {},
  hold: {},
  release: {},
  work: { kind: t.string },
  abort: {},
  fail: {},
});

const box = actor(Box, {
  init: () => ({ value: null, held: null, workId: 0 }),
  on: {
    keep(context, state, { value }) {
      state.value = value;
      context.reply({ type: 'kept' });
    },
    show: (context, { value }) => context.reply({ type: 'shown', value }),
    hold(context, state) {
      state.held = context.replyTo();
      context.save(state);
    },
    release(context, { held }) {
      context.answer(held, { type: 'stale' });
      context.reply({ type: 'released' });
    },
    work: (context, state, { kind }) => void (state.workId = context.startWork(kind, state.value, context.replyTo())),
    abort: (context, { workId }) => context.abortWork(workId),
    fail() {
      throw new Error('no price for \u001b[2Jtea');
    },
  },
  signals: {
    workDone(context, state, { tag }, result) {
      state.value = result;
      context.answer(tag, { type: 'worked', ...result });
    },
  },
});

async function start(options = {}) {
  const node = await startNode({
    node: 'n1',
    cluster: 'test',
    actors: [{ name: 'box', definition: box, params: null }],
    listen: { host: '127.0.0.1', port: 0 },
    peers: {},
    dataDirectory: temporaryFolder(),
    event: () => undefined,
    ...options,
  });
  onTestFinished(() => node.stop());
  return node;
}

async function startPair(options = {}) {
  const peers = {
    n1: { host: '127.0.0.1', port: await freePort() },
    n2: { host: '127.0.0.1', port: await freePort() },
  };
  return Promise.all(Object.entries(peers).map(([node, listen]) => start({ node, listen, peers, ...options })));
}

const LONG = { timeoutMs: 120_000 };
const failure = (code, mayHaveHappened, text = '') => ({
  name: 'RequestError',
  code,
  mayHaveHappened,
  message: expect.stringContaining(text),
});

describe('node.ask', () => {
  it('resolves with the reply of an actor on this node or on a peer', async () => {
    const [n1, n2] = await startPair();
    const large = 'x'.repeat(4_000_000);
    await n1.ask(box.at('n2', 'box'), { type: 'keep', value: large, note: undefined }, LONG);
    await n1.ask('box', { type: 'keep', value: 1 }, LONG);
    const replies = await Promise.all(['n1/box', 'n2/box'].map((to) => n2.ask(to, { type: 'show' }, LONG)));
    expect(replies.map(({ value }) => value)).toEqual([1, large]);
    expect(n1.deadLetters + n2.deadLetters).toBe(0);
  });

  it.each([
    ['nobody', { type: 'show' }, failure('unavailable', false, 'no-such-actor')],
    ['box', { type: 'keep', valeu: 1 }, failure('invalid', false, 'box.keep.value: missing')],
    ['box', { type: 'keep', value: new Date(0) }, failure('invalid', false, 'message.value: an instance of Date')],
    ['box', null, failure('invalid', false, 'message.type')],
    ['n9/box', { type: 'show' }, failure('invalid', false, 'not in `peers`')],
    ['n2/box', { type: 'keep', value: new Uint8Array(9e6) }, failure('invalid', false, 'maxFrameBytes')],
    ['/box', { type: 'show' }, failure('invalid', false, 'not an address')],
  ])('says that a message to %s was not delivered (%#)', async (to, message, expected) => {
    const [node] = await startPair();
    await expect(node.ask(to, message, LONG)).rejects.toMatchObject(expected);
  });

  it('says that a message without a reply may have been handled', async () => {
    const node = await start();
    const hold = (options) => node.ask('box', { type: 'hold' }, options).catch((error) => error);
    expect(await hold({ timeoutMs: 1 })).toMatchObject(failure('timeout', true));
    expect(await hold({ signal: AbortSignal.timeout(1), timeoutMs: Infinity })).toMatchObject(failure('aborted', true));
    expect(await hold({ signal: AbortSignal.abort() })).toMatchObject(failure('aborted', false));
    expect(await hold({ timeoutMs: NaN })).toMatchObject(failure('invalid', false, 'timeoutMs'));
    const pending = hold(LONG);
    await node.stop();
    expect(await pending).toMatchObject(failure('stopped', true));
    expect(await hold()).toMatchObject(failure('stopped', false));
  });

  it('does not take a reply to a request from before a restart for its own', async () => {
    const dataDirectory = join(temporaryFolder(), 'n1');
    const before = await start({ dataDirectory });
    await before.ask('box', { type: 'hold' }, { timeoutMs: 1 }).catch(() => undefined);
    await before.stop();
    const after = await start({ dataDirectory });
    expect(await after.ask('box', { type: 'release' }, LONG)).toEqual({ type: 'released' });
  });
});

describe('a value that async code hands to a node is copied', () => {
  it.each([
    ['ask', (node, value) => void node.ask('box', { type: 'keep', value }, LONG)],
    ['connect', (node, value) => node.connect(() => undefined).ask('box', { type: 'keep', value })],
    [
      'connect, with an undefined field',
      (node, value) => node.connect(() => undefined).ask('box', { type: 'keep', value, note: undefined }),
    ],
  ])('by %s', async (_name, send) => {
    const node = await start();
    const value = { items: [1] };
    send(node, value);
    value.items.push(2);
    expect((await node.ask('box', { type: 'show' }, LONG)).value).toEqual({ items: [1] });
  });

  it('as the result of work', async () => {
    const value = [1];
    const work = (host) => ({ start: (id) => setImmediate(() => host.done(id, { ok: true, value })), cancel() {} });
    const node = await start({ work });
    await node.ask('box', { type: 'work', kind: 'any' }, LONG);
    value.push(2);
    expect(node.stateOf('box').value).toEqual({ ok: true, value: [1] });
  });

  it('as the address of a peer', async () => {
    const peers = { n2: { host: '127.0.0.1', port: await freePort() } };
    const { port } = peers.n2;
    const node = await start({ peers });
    peers.n2.port = node.peers.n2.port = 0;
    expect(node.peers.n2.port).toBe(port);
  });
});

describe('async functions as work', () => {
  const work = {
    double: async (input) => input * 2,
    nothing: async () => undefined,
    date: async () => ({ at: new Date(0) }),
    broken: () => Promise.reject(new Error('mail server down')),
    refused: () => Promise.reject(Object.assign(new Error('not sent'), { mayHaveHappened: false })),
  };

  it.each([
    ['double', { ok: true, value: 42 }],
    ['nothing', { ok: true, value: null }],
    ['date', { ok: false, error: expect.stringContaining('result.at: an instance of Date'), mayHaveHappened: true }],
    ['broken', { ok: false, error: 'mail server down', mayHaveHappened: true }],
    ['refused', { ok: false, error: 'not sent', mayHaveHappened: false }],
    ['toString', { ok: false, error: expect.stringContaining('its kinds are: double'), mayHaveHappened: false }],
  ])('report the outcome of %s', async (kind, result) => {
    const node = await start({ work });
    await node.ask('box', { type: 'keep', value: 21 }, LONG);
    expect(await node.ask('box', { type: 'work', kind }, LONG)).toEqual({ type: 'worked', ...result });
  });

  it.each([
    ['the actor aborts it', (node) => node.connect(() => undefined).ask('box', { type: 'abort' })],
    ['the actor restarts', (node) => node.connect(() => undefined).ask('box', { type: 'fail' })],
    ['the node stops', (node) => node.stop()],
  ])('get a signal that aborts when %s', async (_name, end) => {
    const signals = [];
    const node = await start({ work: { wait: (_input, { signal }) => new Promise(() => signals.push(signal)) } });
    node.connect(() => undefined).ask('box', { type: 'work', kind: 'wait' });
    await expect.poll(() => signals.map(({ aborted }) => aborted)).toEqual([false]);
    await end(node);
    await expect.poll(() => signals[0].aborted).toBe(true);
  });
});

it('a node without callbacks prints errors and its halt, without control characters', async () => {
  const write = vi.spyOn(process.stderr, 'write').mockReturnValue(true);
  onTestFinished(() => write.mockRestore());
  const supervision = { strategy: 'escalate', maxRestarts: 0, withinMs: 0 };
  const node = await start({ actors: [{ name: 'box', definition: box, params: null, supervision }], event: undefined });
  await expect(node.ask('box', { type: 'fail' }, LONG)).rejects.toMatchObject(failure('stopped', true, 'has halted'));
  expect(write.mock.calls.flat()).toEqual([
    expect.stringMatching(/^orrery: n1: actor box failed: Error: no price for \\x1b\[2Jtea\n +at /),
    expect.stringMatching(/^orrery: n1: the node has halted.*\(no price for/),
  ]);
  expect([node.signal.aborted, process.exitCode]).toEqual([true, 1]);
  process.exitCode = undefined;
});
