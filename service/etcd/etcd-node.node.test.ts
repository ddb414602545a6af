import { randomUUID } from 'node:crypto';
import { cpSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { createCalendar } from '../../runtime/node/index.js';
import type { TaskDefinition } from '../../scheduler/index.js';
import { readConfig } from '../config/config.js';
import { startConfiguredNode, type ConfiguredNode } from '../node/configured-node.js';
import { ControlClient } from '../control/control-client.js';
import { readDefinitionsFile } from '../definitions/definitions-file.js';
import { hasPrograms, startEtcd, type EtcdCluster, type EtcdMember } from './etcd-cluster.fixture.js';

const WAIT_MS = 60_000;

describe.skipIf(!hasPrograms('a node on etcd', 'etcd'))('a node on etcd', () => {
  let folder: string;
  let etcd: EtcdCluster;
  let node: ConfiguredNode;
  let client: ControlClient;
  let task: TaskDefinition;
  const logged: { readonly message: string; readonly reason?: unknown }[] = [];

  beforeEach(async () => {
    folder = mkdtempSync(join(tmpdir(), 'orrery-etcd-node-'));
    logged.length = 0;
    etcd = await startEtcd({ folder: join(folder, 'etcd') });
    writeFileSync(
      join(folder, 'functions.mjs'),
      'export const greet = () => "hello", token = (_, { fencingToken }) => fencingToken;\n',
    );
    writeFileSync(
      join(folder, 'tasks.yaml'),
      'version: 1\ntasks: [{ id: a, schedule: now, run: { function: greet } }]\n',
    );
    const config = {
      node: 'n1',
      cluster: 'test',
      listen: '127.0.0.1:0',
      coordinator: 'etcd',
      etcd: { endpoints: etcd.endpoints },
      dataDirectory: 'data',
      executors: { functions: 'functions.mjs' },
    };
    writeFileSync(join(folder, 'n1.json'), JSON.stringify(config));
    task = readDefinitionsFile(join(folder, 'tasks.yaml'), createCalendar())[0] as TaskDefinition;
    await startNode();
  });

  async function startNode(): Promise<void> {
    node = await startConfiguredNode(readConfig(join(folder, 'n1.json')), {
      log: (_level, message, fields) => void logged.push({ message, ...fields }),
      halted: (reason) => void logged.push({ message: 'halted', reason }),
    });
    client = await ControlClient.open(join(folder, 'data'));
  }

  afterEach(async () => {
    client.close();
    await node.stop();
    await etcd.close();
    rmSync(folder, { recursive: true, force: true });
  });

  /** Submits the task until it is accepted, and waits for it to succeed. Repeated submissions are deduplicated. */
  async function run(submissionId: string): Promise<void> {
    const runOnce = async (): Promise<void> => {
      const accepted = await client.ask({ verb: 'submit', submissionId, task });
      const { executionId } = accepted as Extract<typeof accepted, { type: 'accepted' }>;
      const shown = await client.ask({ verb: 'show', executionId });
      expect(shown).toMatchObject({ execution: { state: 'SUCCEEDED', result: 'hello' } });
    };
    await vi.waitFor(runOnce, { timeout: WAIT_MS, interval: 100 });
  }

  /** The fencing tokens of a run on a reserved slot, and of a queued run. */
  async function tokens(name: string): Promise<number[]> {
    await run(name);
    const found: number[] = [];
    for (const schedule of [{ kind: 'now' }, { kind: 'delay', delayMs: 10 }] as const) {
      const executor = { kind: 'function', name: 'token', input: null } as const;
      const submissionId = name + schedule.kind;
      await client.ask({ verb: 'submit', submissionId, task: { ...task, schedule, executor } });
      const show = async () =>
        ((await client.ask({ verb: 'show', executionId: `a=${submissionId}` })) as { execution: { result: number } })
          .execution.result;
      found.push(await vi.waitUntil(show, WAIT_MS));
    }
    return found;
  }

  it('starts its fencing tokens from the time, for reserved slots and for queued runs', async () => {
    // A Raft cluster that was founded a minute ago has started at this token.
    const earlier = (Date.now() - 60_000 - Date.UTC(2026, 0)) * 10 * 128;
    expect(Math.min(...(await tokens('first')))).toBeGreaterThan(earlier);
  });

  it(
    'keeps its fencing tokens rising after etcd was restored from a backup',
    async () => {
      const [member] = etcd.members as [EtcdMember];
      const [data, backup] = [join(folder, 'etcd', member.name), join(folder, 'backup')];
      await run('first');
      await member.pause();
      cpSync(data, backup, { recursive: true });
      member.resume();
      for (let n = 0; n < 20; n++) await run(`after-the-backup-${n}`);
      const before = await tokens('before');
      client.close();
      await node.stop();
      await member.kill();
      rmSync(data, { recursive: true });
      cpSync(backup, data, { recursive: true });
      await member.start();
      await startNode();
      expect(Math.min(...(await tokens('after')))).toBeGreaterThan(Math.max(...before));
    },
    3 * WAIT_MS,
  );

  it(
    'runs tasks, rejects them with the reason while etcd is down, and resumes when it is back',
    async () => {
      await run('before');
      const [member] = etcd.members as [EtcdMember];
      await member.kill();
      const reason = `etcd at ${member.endpoint}: `;
      await untilOutage(reason);
      const refused = client.ask({ verb: 'submit', submissionId: 'meanwhile', task });
      await expect(refused).rejects.toMatchObject({ message: expect.stringContaining(reason), mayHaveHappened: false });
      await member.start();
      await run('after');
      expect(await client.ask({ verb: 'list', limit: 10 })).toMatchObject({ open: [], done: [{}, {}] });
      const ofEtcd = logged.filter(({ message }) => /^etcd-|^halted/.test(message));
      expect(ofEtcd).toMatchObject([
        { message: 'etcd-unreachable', reason: expect.stringContaining(reason) },
        { message: 'etcd-answers-again' },
      ]);
    },
    3 * WAIT_MS,
  );

  it('rejects a task that etcd cannot store, and a schedule whose ticks it could not store', async () => {
    await run('before');
    const schedule = {
      kind: 'cron',
      expression: '0 0 0 1 1 *',
      timeZone: 'UTC',
      misfire: 'skip',
      misfireGraceMs: 0,
      overlap: 'skip',
    } as const;
    const submit = (input: string, fields: Partial<TaskDefinition>): Promise<unknown> =>
      client.ask({
        verb: 'submit',
        submissionId: randomUUID(),
        task: { ...task, executor: { kind: 'function', name: 'greet', input }, ...fields },
      });
    const rejected = { type: 'rejected', reason: expect.stringContaining('--max-request-bytes') };
    expect(await submit('\u0001'.repeat(449_000), {})).toMatchObject(rejected);
    expect(await submit('한'.repeat(300_000), { schedule })).toMatchObject(rejected);
    expect(await submit('x'.repeat(449_000), { schedule })).toMatchObject({ type: 'accepted' });
    expect(await submit('\u0002'.repeat(150_000), { schedule })).toMatchObject(rejected);
  });

  async function untilOutage(reason: string | undefined): Promise<void> {
    const isKnown = async (): Promise<void> => {
      const { outage } = (await client.ask({ verb: 'status' })) as { readonly outage?: string };
      expect(outage ?? undefined).toEqual(reason && expect.stringContaining(reason));
    };
    await vi.waitFor(isKnown, { timeout: WAIT_MS, interval: 100 });
  }

  it(
    'asks to be restarted after etcd was restored from a backup',
    async () => {
      const [member] = etcd.members as [EtcdMember];
      const [data, backup] = [join(folder, 'etcd', member.name), join(folder, 'backup')];
      await member.pause();
      cpSync(data, backup, { recursive: true });
      member.resume();
      for (let n = 0; n < 20; n++) await run(`after-the-backup-${n}`);
      await member.kill();
      rmSync(data, { recursive: true });
      cpSync(backup, data, { recursive: true });
      await member.start();
      await untilOutage('probably after a restore; restart all nodes');
      expect(logged.filter(({ message }) => message === 'etcd-went-back')).toHaveLength(1);
    },
    3 * WAIT_MS,
  );

  it(
    'reports that etcd is full, and resumes when it has space again',
    async () => {
      const ask = async (path: string, body: object): Promise<unknown> =>
        (await fetch(`http://${etcd.endpoints[0]}/v3/${path}`, { method: 'POST', body: JSON.stringify(body) })).json();
      await run('before');
      const alarm = { alarm: 'NOSPACE', memberID: '1' };
      await ask('maintenance/alarm', { ...alarm, action: 'ACTIVATE' });
      const { leases } = (await ask('lease/leases', {})) as { readonly leases: readonly object[] };
      for (const lease of leases) await ask('lease/revoke', lease);
      await untilOutage('compact and defragment etcd');
      await ask('maintenance/alarm', { ...alarm, action: 'DEACTIVATE' });
      await untilOutage(undefined);
      await run('after');
      const ofEtcd = logged.map(({ message }) => message).filter((message) => message.startsWith('etcd-'));
      expect(ofEtcd).toEqual(['etcd-full', 'etcd-has-room-again']);
    },
    3 * WAIT_MS,
  );
});
