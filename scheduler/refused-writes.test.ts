import { expect, it } from 'vitest';
import { raftCoordinator } from '../protocols/raft/coordinator/coordinator.js';
import { MAX_BACKOFF_MS } from '../protocols/recipes/client/refusals.js';
import { plainSizeBytes } from '../protocols/store/index.js';
import type { Message, Plain } from '../runtime/schema/data.js';
import { createCalendar } from '../runtime/node/calendar.js';
import type { Calendar } from '../runtime/ports.js';
import { flowOf } from '../service/node/driven-run.fixture.js';
import type { TaskDefinition } from './model/task.js';
import { SingleNode, taskOf, withCoordinatorHandlers } from './single-node.fixture.js';
import { schedulerActors } from './program.js';

const EVERY_SECOND = {
  kind: 'cron',
  expression: '* * * * * *',
  timeZone: 'UTC',
  misfire: 'run-all',
  misfireGraceMs: 0,
  overlap: 'allow',
} as const;

type Refuses = (actor: string, transaction: Message) => boolean;

/** A node whose store refuses the transactions that match `rule.refuses`. */
class RefusingNode extends SingleNode {
  constructor(readonly rule: { refuses: Refuses }) {
    const coordinator = withCoordinatorHandlers(raftCoordinator, (handle, context, message) => {
      if (message.type !== 'txn' || !rule.refuses(String(context.sender).slice('n1/'.length), message))
        return handle(context);
      const { requestId } = message as Message & { readonly requestId: string };
      context.reply({ type: 'failed', requestId, error: 'invalid', detail: 'request is too large' } as Message);
    });
    super(coordinator, ...schedulerActors(raftCoordinator.guarantees));
    this.passMs(5_000, 50);
  }
  protected override calendar(): Calendar {
    return createCalendar();
  }
  submit(task: TaskDefinition): Message | undefined {
    return this.ask('n1/scheduler', { type: 'submit', submissionId: 's', task } as Message);
  }
  workMs(ms: number): void {
    for (let passedMs = 0; passedMs < ms; passedMs += 100) {
      this.passMs(100, 50);
      for (const { workId } of this.node.works.splice(0)) this.node.node.workDone(workId, { ok: true, value: null });
    }
  }
  get refusals(): readonly object[] {
    return this.node.observed.filter(({ observation }) => observation.type === 'write-refused');
  }
  get endedRuns(): number {
    return this.read('scheduler/executions/done/').length;
  }
}

const largerThan =
  (maxBytes: number): Refuses =>
  (_actor, transaction) =>
    plainSizeBytes(transaction as unknown as Plain) > maxBytes;

const withInput = (task: TaskDefinition, input: Plain): TaskDefinition => ({
  ...task,
  executor: { kind: 'function', name: 'noop', input },
});

it.each([
  ['planner', taskOf('mail', EVERY_SECOND)],
  ['dispatcher', taskOf('mail', { kind: 'delay', delayMs: 100 })],
  ['runner', taskOf('mail')],
  ['conductor', flowOf('steps: [{ id: only, run: { function: noop } }]')],
])('the %s reports a refused write, backs off, and continues once the store accepts it', (name, task) => {
  const node = new RefusingNode({ refuses: () => false });
  node.rule.refuses = (actor, transaction) => actor === name && JSON.stringify(transaction).includes('noop');
  expect(node.submit(task)?.type).toBe('accepted');
  node.workMs(20_000);
  expect(node.endedRuns).toBe(0);
  const observation = { key: expect.stringContaining(task.id), detail: 'request is too large' };
  expect(node.refusals[0]).toMatchObject({ actor: name, observation });
  expect(node.refusals.length).toBeLessThan(12);
  node.rule.refuses = () => false;
  node.workMs(MAX_BACKOFF_MS + 2_000);
  expect(node.endedRuns).toBeGreaterThan(0);
});

it.each([
  ['a task that is too large', withInput(taskOf('mail'), 'x'.repeat(60_000))],
  ['a schedule that fits but whose ticks are too large', withInput(taskOf('mail', EVERY_SECOND), 'x'.repeat(30_000))],
  [
    'a schedule whose ticks are too large because of a numeric input',
    withInput(taskOf('mail', EVERY_SECOND), Array(7_000).fill(0.5)),
  ],
])("rejects %s, with the store's reason", (_, task) => {
  const node = new RefusingNode({ refuses: largerThan(100_000) });
  expect(node.submit(task)).toMatchObject({
    type: 'rejected',
    reason: expect.stringContaining('request is too large'),
  });
  expect(node.read('scheduler/schedules/')).toEqual([]);
});

it('backfills one tick at a time when several are too large together', () => {
  const node = new RefusingNode({ refuses: largerThan(100_000) });
  node.submit(withInput(taskOf('mail', { ...EVERY_SECOND, expression: '1-5 0 0 1 1 *' }), 'x'.repeat(20_000)));
  const span = { afterMs: 0, endMs: 5_500 };
  const started = node.ask('n1/scheduler', { type: 'backfill-schedule', taskId: 'mail', ...span } as Message);
  expect(started).toMatchObject({ ticks: 5 });
  node.workMs(3_000);
  expect(node.refusals).toHaveLength(1);
  expect(node.endedRuns).toBe(5);
});
