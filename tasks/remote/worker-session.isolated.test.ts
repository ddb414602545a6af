import { beforeEach, expect, test, vi } from 'vitest';
import type { Executor } from '../../service/executors/executor.js';
import { workOf } from '../../service/executors/work-input.fixture.js';
import { SchedulerUnavailable, TaskRejected } from '../errors.js';
import { ScriptedTransport, type Exchange } from './scripted-transport.fixture.js';
import { clusterOf } from './settings.js';
import { WorkerSession } from './worker-session.js';
import { workerSettingsOf } from './worker-settings.js';

beforeEach(() => void vi.useFakeTimers().clearAllTimers());

const WORK = workOf({ kind: 'function', name: 'work', input: null });
const ATTEMPT = { executionId: WORK.executionId, fencingToken: WORK.fencingToken };
const SESSION = { session: '@w', epoch: 1, member: 'n1', leaseMs: 15_000, isRenewed: true, offersOutcomes: true };
const pass = (ms: number) => vi.advanceTimersByTimeAsync(ms);
const reply = (message: object) => (exchange: Exchange) => exchange.start().write(message).end();

/** A worker whose member responds as `script` says. By default, the member accepts everything and holds each poll. */
function worker(script: Record<string, (exchange: Exchange) => void> = {}) {
  const responses: typeof script = {
    open: reply({ type: 'session', ...SESSION }),
    resume: reply({ type: 'session', ...SESSION, epoch: 2 }),
    heartbeat: reply({ type: 'renewed', isPolling: true }),
    report: reply({ type: 'reported', stored: [] }),
    close: reply({ type: 'closed' }),
    logs: reply({}),
  };
  const typeOf = ({ body }: Exchange): string => JSON.parse(body).type ?? 'logs';
  const transport = new ScriptedTransport((one) => (script[typeOf(one)] ?? responses[typeOf(one)])?.(one));
  const work = { cancel: vi.fn(), kill: vi.fn(), expire: vi.fn() };
  const run = vi.fn<Executor['run']>(() => work);
  const [log, attemptFailed] = [vi.fn(), vi.fn()];
  const session = new WorkerSession({
    cluster: clusterOf({ url: 'https://a.invalid', requestTimeoutMs: 2_000 }),
    transport,
    settings: workerSettingsOf({}),
    executors: new Map([['function', { run }]]),
    types: () => ['work'],
    log,
    failures: { attemptFailed } as never,
  });
  const sent = (type: string) => transport.sent.filter((one) => typeOf(one) === type);
  let cursor = 0;
  async function command(one: object): Promise<void> {
    await pass(100);
    reply({ type: 'commands', commands: [one], cursor: ++cursor })(sent('poll').at(-1)!);
    await pass(100);
  }
  const results = () => sent('report').flatMap(({ body }) => JSON.parse(body).results);
  return { session, work, run, log, attemptFailed, sent, command, results };
}

test.each([
  ['nothing', () => undefined, SchedulerUnavailable],
  ["a gateway's JSON", reply({ type: 'session' }), SchedulerUnavailable],
  ['status 400', (exchange: Exchange) => exchange.start(400).end(), TaskRejected],
  ['status 403', (exchange: Exchange) => exchange.start(403).end(), TaskRejected],
])('a worker that gets %s does not start', async (_, open, error) => {
  const opened = expect(worker({ open }).session.opened()).rejects.toThrow(error);
  await pass(3_000);
  await opened;
});

test('an attempt is cancelled and logged when its lease ends without a heartbeat', async () => {
  const script = {};
  const { command, work, attemptFailed } = worker(script);
  await command({ kind: 'start', work: WORK });
  Object.assign(script, { heartbeat: vi.fn(), resume: vi.fn(), open: vi.fn() });
  await pass(10_000);
  expect(work.cancel).not.toHaveBeenCalled();
  await pass(5_000);
  expect([work.cancel.mock.calls.length, attemptFailed.mock.calls]).toMatchObject([1, [[ATTEMPT, expect.any(String)]]]);
});

test('an attempt is cancelled as soon as its token is revoked', async () => {
  const { command, work, sent } = worker();
  await command({ kind: 'start', work: WORK });
  sent('poll').at(-1)!.start(401).end();
  await pass(100);
  expect(work.cancel).toHaveBeenCalledOnce();
});

test('an attempt that reaches a stopping worker is handed over without starting', async () => {
  const { session, command, run, results } = worker();
  await command({ kind: 'start', work: { ...WORK, executionId: 'other=1' } });
  void session.close(10_000);
  await command({ kind: 'start', work: WORK });
  expect(results()).toMatchObject([{ ...ATTEMPT, outcome: 'handed-over', mayHaveHappened: false }]);
  expect(run).toHaveBeenCalledOnce();
});

test('log lines are sent again after Retry-After, and dropped with a warning if they are refused', async () => {
  const statuses = [503, 403];
  const logs = (exchange: Exchange) =>
    exchange
      .start(statuses.shift(), { 'orrery-member': 'n1', ...(statuses.length > 0 && { 'retry-after': '4' }) })
      .end();
  const { command, run, sent, log } = worker({ logs });
  await command({ kind: 'start', work: WORK });
  run.mock.calls[0]![3]!.write('info', 'hello\n');
  await pass(4_000);
  expect(sent('logs')).toHaveLength(1);
  await pass(8_000);
  expect(sent('logs').map(({ body }) => body.includes('hello'))).toEqual([true, true]);
  expect(log).toHaveBeenCalledWith('warn', 'logs-refused', expect.anything());
});
