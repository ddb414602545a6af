// `orrery task list`, which every release has, reduced to what must not change.
import { printed } from '../../support/processes.mjs';

const lastingRun = ({ task, state, attempt, result, createdMs, history }) => ({
  task: task.id,
  executor: task.executor,
  state,
  attempt,
  result,
  createdMs,
  history: history.map(({ attempt, worker, outcome, detail }) => ({ attempt, worker, outcome, detail })),
});

/** Returns the runs and the schedules by id. */
export const asListed = ({ open, done, schedules }) => ({
  runs: Object.fromEntries([...open, ...done].map((run) => [run.executionId, lastingRun(run)])),
  schedules: Object.fromEntries(
    schedules.map(({ task, generation }) => [task.id, { generation, expression: task.schedule.expression }]),
  ),
});

export async function listed(config, nodes) {
  for (const node of nodes) node.requireAlive();
  return asListed(JSON.parse(await printed(['task', 'list', '--config', config, '--limit', '1000', '--json'])));
}
