import { realpathSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { WorkingNode } from '../../../tasks/working-node.fixture.js';

it("commands start in an empty folder, and never among the node's files", async () => {
  const node = new WorkingNode();
  await node.start({ executors: { shell: { enabled: true } } });
  onTestFinished(() => node.remove());
  const { result } = await node.run({ run: { shell: `ls -A; pwd -P; ln -s .. link` } });
  expect(result).toEqual({ exitCode: 0, output: `${join(realpathSync(node.folder), 'data/work')}\n` });
  for (const cwd of ['..', '../log', 'link', '../archive']) {
    const { history } = await node.run({ run: { shell: 'true' }, cwd, retry: { maxAttempts: 1 } });
    expect(history).toMatchObject([{ outcome: 'failed', detail: expect.stringContaining("holds the node's data") }]);
  }
});
