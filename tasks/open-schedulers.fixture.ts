import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { onTestFinished } from 'vitest';
import { ServedNode, tokenOf } from '../service/http/served-node.fixture.js';
import type { LogFields } from '../service/log/log.js';
import { Scheduler } from './scheduler.js';

/** A folder that is removed when the test ends. */
export function temporaryFolder(): string {
  const folder = mkdtempSync(join(tmpdir(), 'orrery-tasks-'));
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }));
  return folder;
}

/** A scheduler that is closed when the test ends, and the warnings that it logs. */
export function testScheduler(settings: object = { folder: temporaryFolder() }): {
  scheduler: Scheduler;
  warnings: (LogFields & { event: string })[];
} {
  const warnings: (LogFields & { event: string })[] = [];
  const scheduler = new Scheduler({
    log: (level, event, fields) => void (level === 'warn' && warnings.push({ ...fields, event })),
    ...(settings as { folder: string }),
  });
  onTestFinished(() => scheduler.close({ graceMs: 0 }));
  return { scheduler, warnings };
}

/** For each backend, creates the settings of an empty cluster that is removed when the test ends. */
export const BACKENDS: readonly (readonly [name: string, settings: () => Promise<object>])[] = [
  ['embedded', () => Promise.resolve({ folder: temporaryFolder() })],
  [
    'remote',
    async () => {
      const node = new ServedNode();
      onTestFinished(() => node.remove());
      await node.start();
      return { url: node.url(), token: tokenOf('operator') };
    },
  ],
];
