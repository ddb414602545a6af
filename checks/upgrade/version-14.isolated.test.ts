// Release 0.5.0 cannot decode a record with a field that it does not know. So nothing new may be stored at version 14.
import { afterEach, beforeEach, describe, expect, onTestFinished, test, vi } from 'vitest';
import { z } from 'zod';
import { storedMessageType } from '../../scheduler/model/durable/protocol.js';
import { expiringKeyIn } from '../../scheduler/store/expiring-key.js';
import { journalPrefix } from '../../scheduler/store/keys.js';
import { decodePlaced } from '../../scheduler/store/places.js';
import { runIn } from '../../scheduler/store/stored-run.js';
import { workflowEventType } from '../../scheduler/store/workflow-events.js';
import { FORMAT_15 } from '../../service/journal/records.js';
import { startedShop } from '../../testing/clock/shop.fixture.js';
import { fail, ONCE } from '../../testing/durable/trial.fixture.js';
import { hasCommit, loadCommit } from './old-build.fixture.js';

const RELEASE = '8316008f';
const { written, cluster } = vi.hoisted(() => ({ written: [], cluster: { version: 14 } }));

vi.mock('../../service/membership/upgrade-part.js', async (original) => {
  const part = await original();
  const pinned =
    (name) =>
    (config, ...rest) =>
      part[name]({ ...config, stayAtVersion: cluster.version }, ...rest);
  return {
    ...part,
    ...Object.fromEntries(
      ['clusterNodesOf', 'newestVersionOf', 'upgradePart', 'soleNodeStartPart'].map((name) => [name, pinned(name)]),
    ),
  };
});
vi.mock('../../scheduler/store/operations.js', async (original) => {
  const operations = await original();
  const put = (key, value, ...rest) => (written.push({ key, value }), operations.put(key, value, ...rest));
  return { ...operations, put };
});

const decodersOf = (build) => [
  build.decodePlaced,
  build.executionIn,
  build.expiringKeyIn,
  ...[build.workflowEventType, build.storedMessageType].map((type) => (entry) => !type.check(entry.value, '')),
];
const current = decodersOf({ decodePlaced, executionIn: runIn, expiringKeyIn, workflowEventType, storedMessageType });

describe.skipIf(!hasCommit(RELEASE))('at version 14, release 0.5.0 can decode the records of', () => {
  let released;
  beforeEach(async () => {
    const exports = {
      'scheduler/store/places': 'decodePlaced',
      'scheduler/store/stored-execution': 'executionIn',
      'scheduler/store/expiring-key': 'expiringKeyIn',
      'scheduler/store/workflow-events': 'workflowEventType',
      'scheduler/model/durable/protocol': 'storedMessageType',
    };
    released ??= decodersOf(await loadCommit(RELEASE, exports));
  });
  afterEach(() => {
    const entries = written.splice(0);
    expect(entries).toContainEqual(expect.objectContaining({ value: { version: 14 } }));
    expect(entries.filter((one) => current.some((decode, at) => decode(one) && !released[at](one)))).toEqual([]);
  });

  test('a compensated run, and its dedupe marker', async () => {
    const { scheduler, act, endOf } = await startedShop({ history: {} });
    const order = scheduler.durable('order', async (_input, run) => {
      await run.step('charge', act('charge'), { undo: act('refund') });
      fail('sold out');
    });
    expect(await endOf(await order.submit(null, { key: 'o1' }))).toBe('FAILED charge refund');
    await scheduler.advance('2d');
  });

  test('a child, and a run that continues as new', async () => {
    const { scheduler, endOf } = await startedShop();
    const child = scheduler.durable('child', () => null);
    const order = scheduler.durable('order', (isLast, run) =>
      isLast ? run.call('child', child, null) : run.continueAsNew(true),
    );
    expect(await endOf(await order.submit(false))).toBe('SUCCEEDED');
  });

  test('a child that fails after continueAsNew, and is not replaced because it may have charged', async () => {
    const { scheduler, act, ledger } = await startedShop();
    const fulfil = scheduler.durable('fulfil', async (isPaid, run) => {
      if (isPaid) fail('sold out');
      await run.step('charge', act('charge'), { undo: act('refund') });
      return run.continueAsNew(true);
    });
    const order = scheduler.durable('order', (_input, run) =>
      run.call('A', fulfil, false).catch(() => run.call('B', fulfil, false)),
    );
    await order.submit(null);
    await scheduler.advance('10m');
    expect(ledger).toEqual(['charge']);
  });

  test('a workflow', async () => {
    const { scheduler, act, endOf } = await startedShop();
    const flow = scheduler.workflow('flow').step('charge', [], act('charge'));
    expect(await endOf(await flow.submit(null))).toBe('SUCCEEDED charge');
  });

  test('runs whose schema strips a field and draws a default', async () => {
    const { scheduler, act, endOf } = await startedShop();
    let draws = 0;
    const schema = z.object({ id: z.number().default(() => ++draws) });
    const flow = scheduler.workflow('flow', { schema }).step('charge', [], act('charge'));
    expect(await endOf(await flow.submit({ extra: 1 }))).toBe('SUCCEEDED charge');
    const task = scheduler.handle('task', (_input, { attempt }) => attempt === 1 && fail('down'), { schema });
    await task.submit({ extra: 1 });
    await scheduler.task('task').submit({ extra: 1 });
    await scheduler.advance('1m');
  });

  test("a saga whose step has lost its connection, and none with undo: 'impossible'", async () => {
    const { scheduler, act, endOf } = await startedShop();
    const charge = () => Promise.reject(new TypeError('terminated'));
    const order = scheduler.workflow('order').step('charge', [], charge, { ...ONCE, undo: act('refund') });
    expect(await endOf(await order.submit(null))).toBe('FAILED refund');
    const parcel = scheduler.workflow('parcel').step('ship', [], act('ship'), { undo: 'impossible' });
    await expect(parcel.submit(null)).rejects.toThrow('once all members are upgraded');
  });

  test('a key with dedupeForMs', async () => {
    const { scheduler } = await startedShop();
    await scheduler.handle('mail', () => null, { dedupeForMs: 1_000 }).submit(null, { key: 'm1' });
  });

  test.each(['fails on a suspicion', 'ships', 'ships and continues'])('a child that %s', async (how) => {
    const first = await startedShop();
    const register = (scheduler) => {
      const child = scheduler.durable('child', async (isLast, run) => {
        if (isLast) return;
        if (how.startsWith('fails'))
          await run.step('ship', (step) =>
            first
              .act('ship')(step)
              .then(() => Symbol('')),
          );
        await run.step('ship', first.act('ship'), { undo: 'impossible' });
        if (how.endsWith('continues')) await run.continueAsNew(true);
      });
      return scheduler.durable('order', async (_input, run) => {
        await run.step('charge', first.act('charge'), { undo: first.act('refund') });
        await run.call('child', child, false);
        await run.step('mail', () => fail('down'), ONCE);
      });
    };
    const { id } = await register(first.scheduler).submit(null);
    await first.scheduler.advance('10m');
    expect([await first.scheduler.run(id).state(), ...first.ledger]).toEqual(['PENDING', 'charge', 'ship']);

    const count = written.length;
    cluster.version = 15;
    await first.scheduler.close();
    const upgraded = first.scheduler.reopen();
    onTestFinished(() => upgraded.close().finally(() => (cluster.version = 14)));
    register(upgraded);
    await upgraded.start();
    await upgraded.advance('10m');
    written.length = count;
    expect([await upgraded.run(id).state(), ...first.ledger]).toEqual(['FAILED', 'charge', 'ship']);
  });

  test('a run that keeps its effects, whose journal 0.5.0 must not compensate', async () => {
    const { scheduler, act } = await startedShop();
    const order = scheduler.durable('order', async (_input, run) => {
      await run.step('charge', act('charge'), { undo: act('refund') });
      await run.step('ship', () => Symbol('label'));
    });
    const run = await order.submit(null);
    await scheduler.advance('1m');
    const journal = JSON.stringify(written.filter(({ key }) => key.startsWith(journalPrefix(run.id))));
    expect(journal.split('stopped')[0]).toContain(FORMAT_15.name.trim());
    expect(JSON.stringify(await run.heldBack())).toContain('version 15');
  });
});
