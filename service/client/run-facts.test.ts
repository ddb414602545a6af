import { expect, it } from 'vitest';
import { rememberedKey } from '../../scheduler/retention/remembered-key.js';
import { exampleRun } from '../../scheduler/single-node.fixture.js';
import { withoutPlaceholders } from './run-facts.js';

it("does not show the expiry of a run's key as the time at which the run ended", () => {
  const run = exampleRun('order~a', 'SUCCEEDED', 1_000);
  expect(withoutPlaceholders(run).finishedMs).toBe(run.finishedMs);
  expect(withoutPlaceholders(rememberedKey(run, 30 * 86_400_000))).toMatchObject({ createdMs: 0, finishedMs: 0 });
});
