import { beforeEach, expect, it, onTestFinished, vi } from 'vitest';
import { ScriptedNode } from '../../backup/scripted-node.fixture.js';
import { resultsOf } from '../../control/run-results.js';
import { MAX_LINE_BYTES } from '../../control/endpoints.js';
import { encodeLine } from '../../control/wire.js';
import { ConcurrencyLimit, RateLimit } from '../access/client-limits.js';
import { ConnectionPool } from './connection-pool.js';
import { RequestConnection } from './request-connection.js';

beforeEach(() => void vi.useFakeTimers({ toNotFake: ['nextTick'] }));

const RESULT = { verb: 'result', executionId: 'a=1' };
const INSTANCES = { verb: 'instances', service: 'mail', unlike: '' };

/** A connection to a member that holds at most one request. */
function connect(ask: () => Promise<object> = () => new Promise(() => undefined)) {
  const state = { outage: undefined as string | undefined };
  const node = new ScriptedNode();
  const services = {
    pool: new ConnectionPool(new RateLimit(1e6)),
    log: vi.fn(),
    held: new ConcurrencyLimit('results', 1, 1),
    verbs: () => ({ node, ask }),
    findOutage: () => state.outage,
  };
  const connection = new RequestConnection(services, { name: 'app', role: 'operator' }, {}, encodeLine);
  onTestFinished(() => void connection.destroy());
  /** Sends these lines, and returns the responses of the next two seconds. */
  async function send(...lines: (object | string)[]): Promise<object[]> {
    for (const line of lines) connection.write(`${typeof line === 'string' ? line : JSON.stringify(line)}\n`);
    await vi.advanceTimersByTimeAsync(2_000);
    return (String(connection.read() ?? '').match(/.+/g) ?? []).map((line) => JSON.parse(line));
  }
  return { connection, send, state, node, log: services.log };
}

it('an outage fails the waits for results, so that the client can ask another member', async () => {
  const { send, state, node } = connect();
  expect(await send({ id: 1, ...RESULT }, { id: 2, ...RESULT })).toMatchObject([{ id: 2, ok: false }]);
  state.outage = 'no majority';
  expect(await send()).toEqual([{ id: 1, ok: false, error: 'no majority', mayHaveHappened: false }]);
  expect(resultsOf(node).isAwaited).toBe(false);
  state.outage = undefined;
  expect(await send({ id: 3, ...RESULT })).toEqual([]);
});

it('a request that throws may have happened, hides its cause, and frees its place', async () => {
  const { send, log } = connect(() => Promise.reject(new Error('secret')));
  for (const id of [1, 2])
    expect(await send({ id, ...INSTANCES })).toEqual([
      { id, ok: false, error: expect.stringMatching(/^internal error(?!.*secret)/), mayHaveHappened: true },
    ]);
  expect(log).toHaveBeenCalledWith('error', 'page-failed', expect.objectContaining({ error: 'Error: secret' }));
});

it.each([
  ['is not JSON', '{'],
  ['is too long', 'x'.repeat(MAX_LINE_BYTES + 1)],
])('a line that %s ends the connection, and later lines are ignored', async (_, line) => {
  const ask = vi.fn();
  const { send, connection } = connect(ask);
  connection.write(line);
  expect(await send('', { id: 1, ...INSTANCES })).toMatchObject([{ id: null, ok: false, refusal: 'invalid' }]);
  await vi.advanceTimersByTimeAsync(60_000);
  expect([connection.destroyed, ask.mock.calls]).toEqual([true, []]);
});

it('a member that buffers too much hangs up on the slowest clients only', async () => {
  const pool = new ConnectionPool(new RateLimit(1));
  const clients = [1, 1e12, 2].map((bufferedBytes) => ({ bufferedBytes, sweep: vi.fn(), hangUp: vi.fn() }));
  for (const client of clients) pool.add(client);
  await vi.advanceTimersToNextTimerAsync();
  expect(clients.map(({ hangUp }) => hangUp.mock.calls.length)).toEqual([0, 1, 0]);
});
