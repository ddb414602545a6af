import { once } from 'node:events';
import { finishedRun } from '../../service/archive/runs.fixture.js';
import type { TaskFunction } from '../../service/executors/function/function-executor.js';
import type { DashboardNode } from './dashboard-node.fixture.js';

const HOUR_MS = 3_600_000;

/** Markup, a bell and a character that reverses the text after it, and how the dashboard must show them. */
export const HOSTILE = '<img src=x onerror=alert(1)>\u0007\u202e';
export const SHOWN = '<img src=x onerror=alert(1)>\\u0007\\u202e';

/** Dispatch `open` to let the function `chatty` finish. */
export const gate = new EventTarget();

const FUNCTIONS: Readonly<Record<string, TaskFunction>> = {
  echo: (input) => input,
  fail(_input, { progress }) {
    progress('page 7');
    throw new Error(HOSTILE);
  },
  async chatty(_input, { log }) {
    log.info(`\u001b[31mred\u001b[0m ${HOSTILE}`);
    await once(gate, 'open');
    log.error('the second line');
  },
};

const ECHO = { run: { function: 'echo', input: { note: HOSTILE } } };
const FAIL = { run: { function: 'fail' }, retry: { maxAttempts: 1 } };
export const LATER = { schedule: { delay: '3h' }, ...ECHO };
const NEW_YEAR = { schedule: { cron: '0 3 1 1 *' } };

const TASKS = [
  {
    id: 'broken',
    ...FAIL,
    retry: { maxAttempts: 2, initial: '1ms' },
    limit: { key: HOSTILE, breaker: { failures: 2, pause: '1h' } },
  },
  { id: 'greet', ...ECHO, attributes: { customer: 'c17' } },
  { id: 'chatty', run: { function: 'chatty' }, timeout: '1h' },
  { id: 'render', route: { labels: ['gpu'] }, ...ECHO },
  { id: 'annual', ...NEW_YEAR, ...FAIL },
  { id: 'obsolete', ...NEW_YEAR, ...ECHO },
  { id: 'later', ...LATER },
  { id: 'acme:later', ...LATER },
  { id: 'acme:pages', ...ECHO, rollout: { stable: 'v1', versions: [{ name: 'v2', ...ECHO, weight: 100 }] } },
  {
    id: 'flow',
    steps: [
      { id: 'last', after: ['first', 'shop'], ...ECHO },
      { id: 'first', ...ECHO },
      { id: 'shop', after: 'first', forEach: ['Wien'], steps: [{ id: 'load', ...FAIL }] },
    ],
  },
];

/** Starts the node with a little history, and with runs, schedules and limits in every state that the tests need. */
export async function startWithSamples(node: DashboardNode): Promise<void> {
  const ago = (ms: number): { endedMs: number } => ({ endedMs: Date.now() - ms });
  await node.archive([
    finishedRun({
      task: 'payroll',
      state: 'FAILED',
      ...ago(5 * 24 * HOUR_MS),
      durationMs: 100,
      error: `bank: ${HOSTILE}`,
    }),
    finishedRun({ task: 'export', state: 'SUCCEEDED', ...ago(36 * HOUR_MS), durationMs: 10_000 }),
    finishedRun({ task: 'export', state: 'SUCCEEDED', ...ago(12 * HOUR_MS), durationMs: 40_000 }),
    ...Array.from({ length: 60 }, (_, n) =>
      finishedRun({ task: 'bulk', state: 'SUCCEEDED', ...ago(3 * HOUR_MS + n), durationMs: 5 }),
    ),
  ]);
  await node.start(FUNCTIONS);
  await node.submit('s', ...TASKS);
  await node.api('quotas/acme?open=50&atOnce=3', '');
  await node.startWorker((worker) => {
    let calls = 0;
    worker.durable('delivery', async (_input: unknown, run) => {
      const charge = await run.step('charge', () => `charge ${++calls}`);
      const ship = () => (++calls === 2 ? Promise.reject(new Error('the carrier is down')) : charge);
      return run.step('ship', ship, { retry: { maxAttempts: 1 } });
    });
    worker.durable('approval', async (_input: unknown, run) => {
      run.allowUnread('other');
      await run.step('<b>draft</b>', () => HOSTILE);
      return run.waitFor('review');
    });
  });
  for (const submission of ['a', 'b']) await node.submit(submission, { id: 'approval', run: { function: 'approval' } });
}
