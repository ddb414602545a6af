import { expect, test } from 'vitest';
import { simulateTasks, type SimulateTasksOptions } from './simulate-tasks.js';

test.each([
  [{ seed: 5 }, /^simulateTasks: seed: .*did you mean "seeds"/],
  [{ accept: 'ran-backup' }, /^simulateTasks: accept: expected a list/],
])('simulateTasks rejects the options %j', async (options, message) => {
  await expect(simulateTasks('tasks.yaml', options as SimulateTasksOptions)).rejects.toThrow(message);
});
