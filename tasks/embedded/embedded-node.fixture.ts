import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { onTestFinished } from 'vitest';
import { Scheduler } from '../index.js';

/** Creates a sole node with these configuration fields, and removes it after the test. The caller starts it. */
export function embeddedNode(fields: object): { scheduler: Scheduler; folder: string; logged: string[] } {
  const folder = mkdtempSync(join(tmpdir(), 'orrery-capacity-'));
  const config = join(folder, 'n1.json');
  const required = { node: 'n1', cluster: 'test', listen: '127.0.0.1:0', dataDirectory: 'data' };
  writeFileSync(config, JSON.stringify({ ...required, ...fields }));
  const logged: string[] = [];
  const scheduler = new Scheduler({ config, log: (_level, message) => void logged.push(message) });
  onTestFinished(async () => {
    await scheduler.close();
    rmSync(folder, { recursive: true, force: true });
  });
  return { scheduler, folder, logged };
}

/** Submits runs in bursts until the store refuses one. Returns the accepted runs. */
export async function fillStore<Run>(submit: () => Promise<Run>, burst: number): Promise<Run[]> {
  const runs: Run[] = [];
  while (runs.length < 5_000) {
    const outcomes = await Promise.allSettled(Array.from({ length: burst }, submit));
    for (const outcome of outcomes) {
      if (outcome.status === 'fulfilled') runs.push(outcome.value);
      else if (!String(outcome.reason).includes('store is full')) throw outcome.reason;
    }
    if (outcomes.some(({ status }) => status === 'rejected')) return runs;
  }
  throw new Error('the store refused nothing');
}
