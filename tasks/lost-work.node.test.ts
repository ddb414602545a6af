import { cpSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { expect, it, vi } from 'vitest';
import { freePort } from '../test-support/free-port.js';
import type { Log } from '../service/log/log.js';
import type { Handler } from './handler.js';
import { Scheduler } from './scheduler.js';

const POLLING = { timeout: 40_000 };

async function schedulerIn(folder: string, coordinator: string, log: Log): Promise<Scheduler> {
  const config = `${folder}.json`;
  const listen = `127.0.0.1:${await freePort()}`;
  writeFileSync(config, JSON.stringify({ cluster: 'c', node: 'n1', listen, coordinator, dataDirectory: folder }));
  return new Scheduler({ config, log });
}

it.concurrent.for(['raft', 'gossip'])(
  'on %s, the attempts of a dead process are reported by events and warnings',
  { timeout: 90_000 },
  async (coordinator, { onTestFinished }) => {
    const root = mkdtempSync(join(tmpdir(), 'orrery-lost-'));
    onTestFinished(() => rmSync(root, { recursive: true, force: true }));
    const first = await schedulerIn(join(root, 'first'), coordinator, () => undefined);
    onTestFinished(() => first.close({ graceMs: 0 }));
    let started = 0;
    const endless: Handler<null, unknown> = (_, { signal }) => {
      started++;
      return new Promise((end) => signal.addEventListener('abort', () => end(null)));
    };
    await first.start();
    const once = await first.handle('once', endless, { retry: { maxAttempts: 1 } }).submit(null);
    const twice = await first.handle('twice', endless, { retry: { maxAttempts: 2 } }).submit(null);
    await vi.waitUntil(() => started === 2, POLLING);
    // Copy the data folder to get the state that a crash at this moment would leave.
    cpSync(join(root, 'first'), join(root, 'next'), {
      recursive: true,
      filter: (path) => !/lock|sock/i.test(basename(path)),
    });

    const warnings: unknown[] = [];
    const next = await schedulerIn(join(root, 'next'), coordinator, (level, message, fields) => {
      if (level === 'warn' && message === 'attempt-lost') warnings.push(fields);
    });
    onTestFinished(() => next.close());
    const events: unknown[] = [];
    for (const event of ['completed', 'retrying', 'failed'] as const)
      next.on(event, ({ runId, attempt, outcome, task, error }) =>
        events.push({ event, runId, attempt, outcome, task, error: error?.message }),
      );
    next.handle('twice', () => null);
    await next.start();
    await vi.waitUntil(() => events.length === 3, POLLING);
    const error = expect.stringContaining('lease') as unknown;
    expect(new Set(events)).toEqual(
      new Set([
        { event: 'failed', runId: once.id, attempt: 1, outcome: 'lost', task: 'once', error },
        { event: 'retrying', runId: twice.id, attempt: 1, outcome: 'lost', task: 'twice', error },
        { event: 'completed', runId: twice.id, attempt: 2, outcome: 'succeeded', task: 'twice' },
      ]),
    );
    expect(new Set(warnings)).toEqual(
      new Set([
        { task: 'once', execution: once.id, attempt: 1, state: 'FAILED', reason: error },
        { task: 'twice', execution: twice.id, attempt: 1, state: 'PENDING', reason: error },
      ]),
    );
  },
);
