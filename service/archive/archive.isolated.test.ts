import * as fs from 'node:fs';
import { join } from 'node:path';
import { afterEach, expect, it, onTestFinished, vi } from 'vitest';
import { runHere } from '../../cli/command-line.fixture.js';
import { doneKey, foundIn } from '../../scheduler/store/index.js';
import { archiveOf } from '../client/node-archive.js';
import { readCoordinator } from '../client/node-queries.js';
import { readConfig } from '../config/config.js';
import { hashOf, readTokenList, writeTokenList } from '../http/access/token-list.js';
import { ServedNode, tokenOf } from '../http/served-node.fixture.js';
import { startConfiguredNode } from '../node/configured-node.js';
import { freePort } from '../../test-support/free-port.js';
import {
  PermanentFailure,
  type ListedRun,
  type RunFilter,
  type Scheduler,
  type TaskContext,
} from '../../tasks/index.js';
import { BACKENDS, temporaryFolder, testScheduler } from '../../tasks/open-schedulers.fixture.js';
import { MemberArchive } from './member-archive.js';
import { finishedRun, writeArchive } from './runs.fixture.js';

const WAIT = { timeout: 60_000, interval: 100 };
const DAY_MS = 86_400_000;
afterEach(() => void vi.restoreAllMocks());

// A configured node ignores fake timers.
const skipped = vi.hoisted(() => ({ monotonicUs: 0 }));
vi.mock('../../runtime/node/clock.js', async (importOriginal) => {
  const clock = (await importOriginal()).systemClock();
  return { systemClock: () => ({ ...clock, monotonicUs: () => clock.monotonicUs() + skipped.monotonicUs }) };
});

/** The store keeps finished runs for one day. */
function skipTwoDays(): void {
  const now = Date.now;
  vi.spyOn(Date, 'now').mockImplementation(() => now() + 2 * DAY_MS);
}

/**
 * A member keeps the runs that it finds for two minutes of its monotonic clock, from its first response of the store.
 * This skips two minutes, and does so again if that response came later.
 */
async function skipUntil(isPruned: () => Promise<unknown>): Promise<void> {
  await vi.waitFor(async () => {
    skipped.monotonicUs += 121_000_000;
    await expect.poll(isPruned, { ...WAIT, timeout: 10_000 }).toBe(true);
  }, WAIT);
}

async function listed(scheduler: Scheduler, filter?: RunFilter): Promise<readonly string[]> {
  const runs: ListedRun[] = [];
  for await (const run of scheduler.runs(filter)) runs.push(run);
  return runs.map(({ id }) => id);
}

/** Starts a member of a cluster whose configurations are in `folder`. */
async function startMember(folder: string, name: string) {
  const logged: string[] = [];
  const functions = new Map([['noop', async (_: unknown, { log }: TaskContext) => log.info('hello')]]);
  const options = {
    log: (_: string, message: string) => void logged.push(message),
    halted: () => undefined,
    functions,
  };
  const running = await startConfiguredNode(readConfig(join(folder, `${name}.json`)), options);
  let stopped: Promise<void> | undefined;
  const stop = () => (stopped ??= running.stop());
  onTestFinished(stop);
  const ask = async (request: Parameters<typeof running.ask>[0]) => {
    const reply = await running.ask(request);
    if (reply.ok) return reply.result;
    throw new Error(reply.error);
  };
  return {
    node: running.node,
    logged,
    stop,
    ask,
    async finish(submissionId: string): Promise<void> {
      const { task } = finishedRun({ task: 'noop', endedMs: 0 });
      await vi.waitFor(() => ask({ verb: 'submit', submissionId, task }), WAIT);
      const shown = () => ask({ verb: 'show', executionId: `noop=${submissionId}` });
      await expect.poll(shown, WAIT).toMatchObject({ execution: { state: 'SUCCEEDED' } });
    },
    async history() {
      const { done, gaps } = (await ask({ verb: 'list', limit: 10, state: 'SUCCEEDED' })) as { done: []; gaps?: [] };
      return { ids: done.map(({ executionId }) => executionId), gaps };
    },
    /** The attempts whose logs are in this member's own archive. */
    ownLogs: (runId: string) => archiveOf(running.node)!.listLogs(runId),
    async prune(runId: string): Promise<boolean> {
      const client = running.node.connect(() => undefined);
      client.ask('planner', { type: 'prune-now' });
      client.close();
      const [found] = await readCoordinator(running.node, [{ kind: 'get', key: doneKey(runId) }]);
      return found !== undefined && foundIn(found) === undefined;
    },
  };
}

async function configure(folder: string, names: readonly string[], settings = {}): Promise<void> {
  const addresses = new Map<string, string>();
  for (const name of names) addresses.set(name, `127.0.0.1:${await freePort()}`);
  for (const [node, listen] of addresses) {
    const peers = Object.fromEntries([...addresses].filter(([peer]) => peer !== node));
    const config = { node, cluster: 'c', listen, peers, coordinator: 'raft', dataDirectory: node, ...settings };
    fs.writeFileSync(join(folder, `${node}.json`), JSON.stringify(config));
  }
}

it('a member that was down copies the runs that the store has deleted, and their logs, from a peer', async () => {
  const folder = temporaryFolder();
  await configure(folder, ['n1', 'n2', 'n3']);
  const start = (...names: string[]) => Promise.all(names.map((name) => startMember(folder, name)));
  const [n1, n2, n3] = await start('n1', 'n2', 'n3');
  await expect.poll(() => n1!.ask({ verb: 'status' }), WAIT).toMatchObject({ version: 15 });
  await n3!.stop();
  await n1!.finish('missed');
  await Promise.all([n1!.stop(), n2!.stop()]);
  skipTwoDays();
  const peers = await start('n1', 'n2');
  const prune = async () => (await Promise.all(peers.map((node) => node.prune('noop=missed'))))[0];
  await expect.poll(prune, WAIT).toBe(false);
  await skipUntil(prune);
  const back = await startMember(folder, 'n3');
  await expect.poll(() => back.history(), WAIT).toEqual({ ids: ['noop=missed'], gaps: undefined });
  expect(back.logged).toEqual(expect.arrayContaining(['archive-gap', 'archive-gap-filled']));
  await expect.poll(() => back.ownLogs('noop=missed'), WAIT).toHaveLength(1);
}, 180_000);

it('a backup restores the archive, and an archive that was deleted reports its gap', async () => {
  const folder = temporaryFolder();
  await configure(folder, ['n1']);
  await configure(folder, ['m1']);
  const before = await startMember(folder, 'n1');
  await before.finish('old');
  await before.stop();
  skipTwoDays();
  const node = await startMember(folder, 'n1');
  await skipUntil(() => node.prune('noop=old'));
  await node.ask({ verb: 'backup', file: join(folder, 'a.backup') });

  fs.rmSync(join(folder, 'n1', 'archive'), { recursive: true });
  await node.finish('new');
  await expect.poll(() => node.history(), WAIT).toMatchObject({ ids: ['noop=new'], gaps: [{ fromMs: 0 }] });
  await expect
    .poll(() => node.logged, WAIT)
    .toEqual(expect.arrayContaining(['archive-failed', 'archive-recovered', 'archive-gap']));
  const { stderr } = await runHere(folder, 'task', 'list', '--config', 'n1.json');
  expect(stderr).toMatch(/^runs that ended before \S+ may be missing: /);

  await runHere(folder, 'restore', 'a.backup', '--config', 'm1.json');
  expect(await (await startMember(folder, 'm1')).history()).toEqual({ ids: ['noop=old'], gaps: undefined });
}, 180_000);

it('a stalled archive shows in the status and in a backup, and its logs survive a restart', async () => {
  const folder = temporaryFolder();
  await configure(folder, ['n1'], { archive: { directory: 'blocked' } });
  fs.writeFileSync(join(folder, 'blocked'), '');
  const first = await startMember(folder, 'n1');
  await first.finish('during');
  const status = async () => (await runHere(folder, 'status', '--config', 'n1.json')).stderr;
  await expect.poll(status, WAIT).toMatch(/the archive has been stalled since .*blocked/);
  const backup = await runHere(folder, 'backup', 'b', '--config', 'n1.json');
  expect(backup).toMatchObject({ code: 1, stderr: expect.stringContaining('lacks older history') });
  await first.stop();
  const second = await startMember(folder, 'n1');
  await expect.poll(status, WAIT).toContain('stalled');
  fs.rmSync(join(folder, 'blocked'));
  await expect.poll(() => second.ownLogs('noop=during'), WAIT).toHaveLength(1);
  await expect.poll(status, WAIT).toBe('');
}, 180_000);

it('a backup reports a stalled archive even if only logs have been written to it', async () => {
  const folder = temporaryFolder();
  await configure(folder, ['n1'], { archive: { directory: 'blocked' } });
  fs.writeFileSync(join(folder, 'blocked'), '');
  const member = await startMember(folder, 'n1');
  await member.finish('during');
  // The node opens its own archive on a timer, so this test needs another one.
  const archive = new MemberArchive(member.node, readConfig(join(folder, 'n1.json')), undefined, () => undefined);
  onTestFinished(() => archive.close().then(() => archive.closeThread()));
  await expect(archive.appendLogs([])).rejects.toThrow('blocked');
  const records = [];
  for await (const record of archive.backupRecords()) records.push(record);
  expect(records).toMatchObject([{ part: 'coverage', failure: expect.stringContaining('blocked') }]);
}, 180_000);

it('an application adopts an archive without an owner, and another application cannot read it', async () => {
  const shared = temporaryFolder();
  await writeArchive(shared, [finishedRun({ task: 'a', id: 'a=1', endedMs: Date.now() })]);
  const [own, other] = [temporaryFolder(), temporaryFolder()];
  const read = async (folder: string) => {
    const { scheduler } = testScheduler({ folder, archive: { directory: join(shared, 'archive') } });
    await scheduler.start();
    const state = await scheduler
      .run('a=1')
      .state()
      .catch(() => undefined);
    return [state, ...(await listed(scheduler).finally(() => scheduler.close()))];
  };
  expect([await read(own), await read(other), await read(own)]).toEqual([
    ['SUCCEEDED', 'a=1'],
    [undefined],
    ['SUCCEEDED', 'a=1'],
  ]);
});

it('after a restore into the same archive, a run that was cancelled after the backup is only open', async () => {
  const folder = temporaryFolder();
  await configure(folder, ['n1'], { archive: { directory: 'archive' } });
  // Without a file, lists would read only the store.
  await writeArchive(folder, [], 'c');
  const start = async () => {
    const { scheduler } = testScheduler({ config: join(folder, 'n1.json') });
    await scheduler.start();
    return scheduler;
  };
  const first = await start();
  const run = await first.task('a').submit(null, { delayMs: DAY_MS });
  await runHere(folder, 'backup', 'b', '--config', 'n1.json');
  await run.cancel();
  expect(await listed(first, { state: 'CANCELLED' })).toEqual([run.id]);
  await configure(folder, ['m1'], { archive: { directory: 'archive' } });
  const drill = await runHere(folder, 'restore', 'b', '--config', 'm1.json');
  expect([drill.code, drill.stderr]).toEqual([2, expect.stringContaining('a running node uses the archive')]);
  expect(fs.existsSync(join(folder, 'm1'))).toBe(false);
  await first.close();
  fs.rmSync(join(folder, 'n1'), { recursive: true });
  await runHere(folder, 'restore', 'b', '--config', 'n1.json');
  const second = await start();
  expect([await listed(second, { state: 'CANCELLED', onGap: expect.unreachable }), await listed(second)]).toEqual([
    [],
    [run.id],
  ]);
});

it('an archived run has its result, its steps and its unread signals, and can be retried', async () => {
  const folder = temporaryFolder();
  await configure(folder, ['n1']);
  const config = join(folder, 'n1.json');
  let isInStock = false;
  const start = async () => {
    const { scheduler } = testScheduler({ config });
    const double = scheduler.durable('double', (input: number, run) => run.step('multiply', () => 2n * BigInt(input)));
    const long = scheduler.durable('long', async (_input: null, run) => {
      for (let index = 1; index <= 20; index++) await run.step(`step-${index}`, () => index);
    });
    const order = scheduler.durable('order', async (_input: null, run) => {
      await run.waitFor('go');
      await run.step('reserve', () => isInStock || Promise.reject(new PermanentFailure('sold out')));
      return (await run.waitFor('cancel', { timeoutMs: 0 })) ?? 'charged';
    });
    await scheduler.start();
    return { scheduler, double, long, order };
  };
  const first = await start();
  const failedWith = async (reasons: readonly unknown[]): Promise<string> => {
    const order = await first.order.submit(null);
    for (const reason of reasons) await order.signal('cancel', reason);
    await order.signal('go', true);
    await expect(order.result()).rejects.toThrow('sold out');
    return order.id;
  };
  const [cancelledId, oversizedId] = [
    await failedWith([7n]),
    await failedWith(['a'.repeat(400_000), 'b'.repeat(400_000)]),
  ];
  const longRun = await first.long.submit(null);
  await longRun.result();
  const run = await first.double.submit(4);
  await run.result();
  await first.scheduler.close();
  skipTwoDays();
  const member = await startMember(folder, 'n1');
  await skipUntil(() => member.prune(run.id));
  await member.stop();
  const { scheduler } = await start();
  expect(await scheduler.run(run.id).result()).toBe(8n);
  expect((await runHere(folder, 'task', 'show', run.id, '--config', config)).stdout).toContain('multiply');
  expect((await runHere(folder, 'task', 'show', longRun.id, '--config', config)).stdout).toContain('step-20');
  expect(await (await scheduler.run(run.id).retry({ input: 5, fresh: true })).result()).toBe(10n);
  isInStock = true;
  expect(await (await scheduler.run(cancelledId).retry()).result()).toBe(7n);
  await expect(scheduler.run(oversizedId).retry()).rejects.toThrow('"unread:cancel" did not fit in the archive');
}, 180_000);

it.each(BACKENDS)('the %s library searches open and finished runs', async (_, settings) => {
  const { scheduler } = testScheduler(await settings());
  const mail = scheduler.handle(
    'send-mail',
    (to: string) => (to === 'bob' ? Promise.reject(new Error('Mailbox full')) : to),
    { retry: { maxAttempts: 1 } },
  );
  await scheduler.start();
  const ann = await mail.submit('ann', { key: 'ann@example.org', attributes: { region: 'eu' } });
  await ann.result();
  const bob = await mail.submit('bob');
  await bob.result().catch(() => undefined);
  const later = await mail.submit('eve', { delayMs: DAY_MS, attributes: { region: 'eu' } });
  expect(await listed(scheduler, { name: 'MAIL', since: new Date(0) })).toEqual([later.id, bob.id, ann.id]);
  expect(await listed(scheduler, { attributes: { region: 'eu' } })).toEqual([later.id, ann.id]);
  expect(await listed(scheduler, { key: 'ann@example.org' })).toEqual([ann.id]);
  expect(await listed(scheduler, { state: 'FAILED', error: 'mailbox' })).toEqual([bob.id]);
  await expect(listed(scheduler, { since: '7d' as never })).rejects.toThrow('since: expected a valid Date');
});

it('the API and the CLI search the archive, and a namespace token sees only its namespace', async () => {
  const node = new ServedNode();
  onTestFinished(() => node.remove());
  const endedMs = Date.now() - 3 * DAY_MS;
  const definition = { attributes: { city: 'Wien, Ost' } };
  await writeArchive(node.file('data'), [
    finishedRun({ task: 'acme:sync', id: 'acme:sync=1', endedMs, error: 'Timeout', definition }),
    finishedRun({ task: 'other', id: 'other=1', endedMs: endedMs - 1, error: 'Timeout \u001b[2J' }),
  ]);
  await node.start();
  const own = {
    name: 'acme',
    role: 'reader',
    namespace: 'acme',
    sha256: hashOf('the-token-of-acme'),
    created: new Date().toISOString(),
  } as const;
  writeTokenList(node.file('tokens.json'), [...readTokenList(node.file('tokens.json')), own]);
  node.reload({});
  const get = async (path: string, token = 'the-token-of-acme') => {
    const response = await node.fetch(token, path);
    return response.ok ? response.json() : response.status;
  };
  const ofAcme = { tasks: [{ task: 'acme:sync' }] };
  expect(await get('tasks?error=timeout')).toMatchObject(ofAcme);
  expect(await get('tasks?attributes=city=Wien,, Ost', tokenOf('reader'))).toMatchObject(ofAcme);
  expect(await get(`history/tasks?fromMs=${endedMs}`)).toMatchObject({ ...ofAcme, total: 1 });
  const day = `history/series?fromMs=${endedMs}&toMs=${endedMs + 1}&bucketMs=${DAY_MS}`;
  expect([await get(day), await get(`${day}&task=other`)]).toMatchObject([
    { buckets: [{ failed: 1 }] },
    { buckets: [{ failed: 0 }] },
  ]);
  const refused = [
    'tasks/other=1',
    'history/tasks?namespace=b',
    'tasks?attributes=x',
    `history/series?fromMs=0&bucketMs=${DAY_MS}`,
  ];
  expect(await Promise.all(refused.map((path) => get(path)))).toEqual([403, 403, 400, 400]);

  fs.writeFileSync(node.file('token'), tokenOf('reader'));
  const cli = async (...args: string[]) =>
    (await runHere(node.folder, 'task', ...args, '--url', node.url().href, '--token-file', 'token')).stdout;
  expect(await cli('list', '--state', 'failed', '--since', '7d')).toMatch(/acme:sync=1.*\nother=1/);
  expect(await cli('list', '--state', 'failed', '--since', '2d')).not.toContain('=1');
  expect(await cli('stats', '--since', '7d', '--name', 'oth')).toMatch(/\nother\t0\t1\t0\t+F\tTimeout [^\u001b]*$/);
});
