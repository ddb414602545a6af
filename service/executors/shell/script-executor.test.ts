import { join } from 'node:path';
import { expect, it, vi } from 'vitest';
import { workOf } from '../work-input.fixture.js';
import { ScriptExecutor } from './script-executor.js';

it.each([
  ['constructor', 'has no interpreter "constructor" (it has: sh)'],
  ['sh', 'cannot start: '],
])('a script for %s that cannot start has no effect, and may be retried', async (interpreter, error) => {
  const runProcess = vi.fn();
  // Nothing can be created below a file.
  const folder = join(import.meta.filename, 'scripts');
  const executor = new ScriptExecutor({ sh: { command: ['sh'], extension: '.sh' } }, folder, { runProcess });
  const work = workOf({ kind: 'script', interpreter, source: 'true', args: [] });
  const result = await new Promise((done) => executor.run(work, done, vi.fn()));
  expect(result).toEqual({ ok: false, error: expect.stringContaining(error), mayHaveHappened: false });
  expect(runProcess).not.toHaveBeenCalled();
});
