import { assert } from '../../../runtime/assert.js';
import { createCalendar } from '../../../runtime/node/index.js';
import { readDefinitions, type TaskDefinition } from '../../../scheduler/index.js';
import { parseSource } from '../../../service/parsing/source-text.js';

/** A task in two forms: the JSON that an HTTP client sends, and the parsed definition. */
export interface TrialTask {
  readonly json: string;
  readonly definition: TaskDefinition;
}

/**
 * Creates a task that runs for `workMs` and then has one side effect. It behaves the same on real nodes and in the
 * simulator.
 * @param name The function that the task runs.
 */
export function trialTask(id: string, workMs: number, schedule: 'now' | object = 'now', name = 'work'): TrialTask {
  const task = {
    id,
    schedule,
    run: { function: name, input: { workMs } },
    retry: { maxAttempts: 100, initial: '200ms', max: '1s' },
    simulate: { duration: `${workMs}ms` },
  };
  const json = JSON.stringify({ version: 1, tasks: [task] });
  const { tasks, faults } = readDefinitions('trial.json', parseSource('trial.json', json), createCalendar());
  const [definition] = tasks;
  assert(definition !== undefined, `the trial task must be valid: ${JSON.stringify(faults)}`);
  return { json, definition };
}
