import { expect, test } from 'vitest';
import { taskOf } from '../../scheduler/single-node.fixture.js';
import type { SchedulerAnswer } from '../../scheduler/requests/messages.js';
import type { SchedulerClient } from '../client/scheduler-client.js';
import { submitDefinitions } from './submit-definitions.js';

test('retries a definition that a full store has refused, and warns once', async () => {
  const refused: SchedulerAnswer = { type: 'rejected', submissionId: 's', reason: 'not yet', awaitsRoom: true };
  const taken: SchedulerAnswer = {
    type: 'accepted',
    submissionId: 's',
    taskId: 'later',
    executionId: '',
    generation: 1,
    isDuplicate: false,
  };
  const responses = [refused, refused, taken];
  const noRuns = { type: 'listed', open: [], done: [], schedules: [] };
  const ask = async ({ type }: { type: string }) => ({
    ok: true,
    result: type === 'list' ? noRuns : responses.shift(),
  });
  const client = { isClosed: false, ask };
  const logged: string[] = [];
  const log = (level: string, message: string): void => void logged.push(`${level} ${message}`);
  await submitDefinitions(client as unknown as SchedulerClient, [taskOf('later')], log);
  expect(responses).toEqual([]);
  expect(logged).toEqual(['warn definition-waits', 'info definitions-submitted']);
});
