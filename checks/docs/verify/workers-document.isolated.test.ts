import { once } from 'node:events';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it, vi } from 'vitest';
import { Signals } from '../../../service/self-healing/signals.js';
import { readConfig } from '../../../service/config/config.js';
import { scalingSchema } from '../../../service/config/scaling-config.js';
import { blocks, DocumentNode, POLL } from './document-node.fixture.js';

const node = new DocumentNode();
beforeAll(() => {
  // Fake the CPU load, because the test machine may be busy.
  vi.spyOn(Signals.prototype, 'read').mockResolvedValue(new Map([['cpuPercent', 10]]));
  return node.start(blocks('workers', 'yaml')[0]);
});
afterAll(() => node.remove());

it('the example uses the defaults of scaling', () => {
  expect(readConfig(join(node.folder, 'orrery.yaml')).scaling).toEqual(scalingSchema.parse({}));
});

it('the node starts with one slot, and doubles its slots when runs are waiting', async () => {
  const task = node.scheduler.handle('holds', (_input: number, { signal }) => once(signal, 'abort'));
  await task.submitMany([1, 2]);
  await expect
    .poll(() => node.logged.find(({ message }) => message === 'slots-scaled'), POLL)
    .toMatchObject({ slots: 2, cause: 'backlog' });
});
