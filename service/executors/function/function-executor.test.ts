import { expect, it, vi } from 'vitest';
import { workInput } from '../../../scheduler/model/executors/work.js';
import { exampleRun } from '../../../scheduler/single-node.fixture.js';
import { FunctionExecutor } from './function-executor.js';

it('does not call a function again while the call of a lost attempt of the same run is still running', async () => {
  const ends: (() => void)[] = [];
  const noop = (): Promise<void> => new Promise((resolve) => ends.push(resolve));
  const executor = new FunctionExecutor(new Map([['noop', noop]]), '', () => 0);
  const start = (runId: string) => executor.run(workInput(exampleRun(runId, 'RUNNING', 0), 1), vi.fn(), vi.fn());
  start('mail=a').cancel();
  start('mail=a').cancel();
  start('mail=a');
  start('mail=b');
  await new Promise(setImmediate);
  expect(ends).toHaveLength(2);

  ends[0]!();
  await new Promise(setImmediate);
  expect(ends).toHaveLength(3);
});
