import { expect, test } from 'vitest';
import type { WatchEvent } from '../../protocols/coordinator/index.js';
import type { ActorSpec, AnyActorDefinition } from '../../runtime/actor/actor.js';
import type { Message } from '../../runtime/schema/data.js';
import { DrivenRun, flowOf, wrote } from '../../service/node/driven-run.fixture.js';
import { KEYS, lastPartOf } from '../store/keys.js';
import { taskOf } from '../single-node.fixture.js';
import { WholeNode } from '../whole-node.fixture.js';

type Handlers = AnyActorDefinition['on'];

/** A node with a started workflow run, on which some handlers of one actor are replaced. */
class NodeWithRun extends WholeNode {
  constructor(fields: string, name: string, others: (own: Handlers) => Handlers) {
    const changed = (spec: ActorSpec): ActorSpec => {
      const { on } = spec.definition;
      return spec.name === name ? { ...spec, definition: { ...spec.definition, on: { ...on, ...others(on) } } } : spec;
    };
    super({ slots: 64 }, changed);
    this.request({ type: 'submit', submissionId: '1', task: flowOf(fields) });
    this.passMs(1_000, 20);
  }
  endAllWork(): void {
    for (const { workId } of this.node.works.splice(0)) this.node.node.workDone(workId, { ok: true, value: null });
  }
  get run(): unknown {
    return this.request({ type: 'show', executionId: 'flow=1' });
  }
}

/**
 * Delays watch notifications for workflow events. The delay starts at the first deletion, and ends at the conductor's
 * next check.
 */
function lateDeletions(own: Handlers): Handlers {
  const late: Message[] = [];
  let isDelivered = false;
  return {
    'watch-events'(context, state, message) {
      const [first] = (message as { readonly events: readonly WatchEvent[] }).events;
      const isWorkflowEvent = first?.entry.key.startsWith(KEYS.workflowNews) === true;
      if (isWorkflowEvent && !isDelivered && (late.length > 0 || first.kind === 'delete')) late.push(message);
      else own['watch-events']?.(context, state, message);
    },
    'review-runs'(context, state, message) {
      isDelivered ||= late.length > 0;
      for (const events of late.splice(0)) own['watch-events']?.(context, state, events);
      own['review-runs']?.(context, state, message);
    },
  };
}

test('a run processes all its events even if the deletion of processed events is seen late', () => {
  const node = new NodeWithRun('shards: 60, RUN', 'conductor', lateDeletions);
  node.endAllWork();
  node.passMs(3_000, 10);
  expect(node.run).toMatchObject({ execution: { state: 'SUCCEEDED' } });
});

const TWO_STEPS = 'steps: [{ id: a, RUN }, { id: b, after: a, RUN }]';

test('a step that starts alone goes straight to a worker', () => {
  const dueKeys: string[] = [];
  const node = new NodeWithRun(TWO_STEPS, 'dispatcher', (own) => ({
    'watch-events'(context, state, message) {
      for (const { entry } of (message as { readonly events: readonly WatchEvent[] }).events)
        if (entry.key.startsWith(KEYS.due)) dueKeys.push(entry.key);
      own['watch-events']?.(context, state, message);
    },
  }));
  node.endAllWork();
  node.passMs(50);
  expect(node.node.works).toHaveLength(1);
  expect(new Set(dueKeys.map(lastPartOf))).toEqual(new Set(['flow=1+a']));
});

test('the next step starts before the conductor has seen the stored end of the previous one', () => {
  let isBlind = false;
  const node = new NodeWithRun(TWO_STEPS, 'conductor', (own) => ({
    'watch-events': (...given) => (isBlind ? undefined : own['watch-events']?.(...given)),
  }));
  isBlind = true;
  node.endAllWork();
  node.passMs(5);
  expect(node.node.works).toHaveLength(1);
});

test('a hint whose event is not the stored one has no effect, and does not delay the next step', () => {
  const node = new NodeWithRun(TWO_STEPS, 'conductor', (own) => ({
    'step-ending'(context, state, message) {
      const { event } = message as unknown as { readonly event: { readonly end: object } };
      own['step-ending']?.(context, state, {
        ...message,
        event: { ...event, end: { ...event.end, result: 'wrong' } },
      } as Message);
    },
  }));
  node.endAllWork();
  node.passMs(5);
  expect(node.request({ type: 'show', executionId: 'flow=1+b' })).toMatchObject({
    execution: { state: 'RUNNING', stepsBefore: { a: { result: null } } },
  });
});

test('steps that are too many for one update all start after their dependency', () => {
  const later = Array.from({ length: 40 }, (_, index) => `{ id: b${index}, after: a, RUN }`);
  const node = new NodeWithRun(`steps: [{ id: a, RUN }, ${later.join(', ')}]`, 'conductor', () => ({}));
  node.endAllWork();
  node.passMs(50, 10);
  expect(node.node.works).toHaveLength(40);
});

test('the step of a paused workflow is stored, and starts when the workflow is resumed', () => {
  const node = new NodeWithRun(TWO_STEPS, 'conductor', () => ({}));
  node.request({ type: 'change-task', name: 'flow', change: 'pause' });
  node.endAllWork();
  node.passMs(500, 10);
  expect(node.request({ type: 'show', executionId: 'flow=1+b' })).toMatchObject({ execution: { state: 'PENDING' } });
  node.request({ type: 'change-task', name: 'flow', change: 'resume' });
  node.passMs(500, 10);
  expect(node.node.works).toHaveLength(1);
});

test('a compensation that must wait for an uncertain step gets no slot before it is due', () => {
  const node = new NodeWithRun('steps: [{ id: a, retry: { maxAttempts: 1 }, RUN, UNDO }]', 'conductor', () => ({}));
  node.node.node.workDone(node.node.works.pop()!.workId, { ok: false, error: 'reset', mayHaveHappened: true });
  node.passMs(500, 10);
  const undo = node.request({ type: 'show', executionId: 'flow=1+a+undo' });
  expect(undo).toMatchObject({ execution: { state: 'PENDING' } });
});

const ALERT = '{ id: alert, after: a, when: failed, RUN }';

test.each([
  ['shards', '{ id: a, shards: 30, RUN }'],
  ['a skipped last step', `{ id: a, RUN, UNDO }, ${ALERT}`],
  ['a skipped last step in a sub-workflow', `{ id: in, timeout: 2s, steps: [{ id: a, RUN, UNDO }, ${ALERT}] }`],
])('a run whose steps all succeeded in time succeeds, however late the conductor checks it: %s', (_, steps) => {
  let isAway = false;
  const away = (own: Handlers): Handlers =>
    Object.fromEntries(
      ['watch-events', 'review-runs', 'read-done'].map((type): [string, Handlers[string]] => [
        type,
        (...given) => (isAway ? undefined : own[type]?.(...given)),
      ]),
    );
  const node = new NodeWithRun(`timeout: 3s, steps: [${steps}]`, 'conductor', away);
  isAway = true;
  node.endAllWork();
  node.passMs(4_000, 20);
  isAway = false;
  node.passMs(8_000, 20);
  expect(node.run).toMatchObject({ execution: { state: 'SUCCEEDED' } });
});

test('retries only the step cancellations that failed', () => {
  let asked = 0;
  const failing = (own: Handlers): Handlers => ({
    cancel(context, state, message) {
      const isOfStep = (message as { readonly executionId: string }).executionId.includes('+');
      if (!isOfStep || ++asked > 50) return own['cancel']?.(context, state, message);
      context.reply({ type: 'scheduler-failed', error: 'unavailable', mayHaveHappened: false });
    },
  });
  const node = new NodeWithRun('shards: 50, RUN', 'scheduler', failing);
  node.request({ type: 'cancel', executionId: 'flow=1' });
  node.passMs(3_000, 20);
  expect(node.read(KEYS.openRuns)).toEqual([]);
  expect(asked).toBe(100);
});

test.each<Message>([
  { type: 'scheduler-failed', error: 'unavailable', mayHaveHappened: false } as Message,
  { type: 'not-cancelled', executionId: 'flow=1+a', reason: 'another release wrote it', isOpen: true } as Message,
])('waits before it repeats a cancellation that got $type', (response) => {
  let [isFailing, asked] = [true, 0];
  const failing = (own: Handlers): Handlers => ({
    cancel(context, state, message) {
      const isOfStep = (message as { readonly executionId: string }).executionId.includes('+');
      if (!isOfStep || !isFailing) return own['cancel']?.(context, state, message);
      asked++;
      context.reply(response);
    },
  });
  const node = new NodeWithRun('steps: [{ id: a, RUN }]', 'scheduler', failing);
  node.request({ type: 'cancel', executionId: 'flow=1' });
  node.passMs(1_000, 20);
  expect(asked).toBeGreaterThan(1);
  expect(asked).toBeLessThan(15);
  isFailing = false;
  node.passMs(1_000, 20);
  expect(node.read(KEYS.openRuns)).toEqual([]);
});

test('waits before it repeats the submission of an unread signal', () => {
  let [isFailing, asked] = [false, 0];
  const failing = (own: Handlers): Handlers => ({
    submit(context, state, message) {
      if (!isFailing) return own['submit']?.(context, state, message);
      asked++;
      context.reply({ type: 'scheduler-failed', error: 'unavailable', mayHaveHappened: false });
    },
  });
  const node = new NodeWithRun('steps: [{ id: a, RUN }]', 'scheduler', failing);
  const task = { ...taskOf('cart'), timeoutMs: 60_000, durable: true, dedupeKey: 'k', dedupeWhileOpen: true };
  for (const id of 'ab')
    node.request({ type: 'submit', submissionId: id, task, signal: { id, name: 'add', value: 1 } });
  node.passMs(200, 20);
  // A run that returns without having read its inbox is replayed once.
  node.endAllWork();
  node.passMs(200, 20);
  isFailing = true;
  node.endAllWork();
  node.passMs(1_000, 20);
  expect(asked).toBeGreaterThan(1);
  expect(asked).toBeLessThan(15);
  isFailing = false;
  node.passMs(1_000, 20);
  expect(node.read(`${KEYS.openRuns}cart=signal-`)).toHaveLength(1);
});

test("lists wait for space if together they would not fit in the run's record", () => {
  const lists = Array.from({ length: 16 }, (_, n) => `{ id: s${n}, after: l, forEach: { of: l, atOnce: 100 }, RUN }`);
  const driven = new DrivenRun(flowOf(`steps: [{ id: l, RUN }, ${lists.join()}]`));
  driven.move({ l: wrote(Array.from({ length: 1_000 }, (_, n) => n).join('\n')) });
  expect(driven.open.size).toBe(300);
});

test.each([
  ['a run', 'timeout: 10s, steps: [{ id: b, RUN }]'],
  ['a sub-workflow', 'steps: [{ id: a, timeout: 10s, steps: [{ id: b, RUN }] }]'],
])('the timeout of %s still fires after the clocks go back, and not early if they are corrected again', (_, flow) => {
  const statesAfter = (epochsMs: readonly number[]): readonly unknown[] => {
    const node = new NodeWithRun(flow, 'conductor', () => ({}));
    for (const epochMs of epochsMs) {
      node.node.tell('n1/conductor', { type: 'cluster-time', epochMs } as Message, { from: 'n1/clock' });
      node.passMs(1_000, 20);
    }
    return [6_000, 5_000].map((ms) => {
      node.passMs(ms, 20);
      return (node.run as { readonly execution: { readonly state: string } }).execution.state;
    });
  };
  expect(statesAfter([-3_600_000])).toEqual(['RUNNING', 'FAILED']);
  expect(statesAfter([-3_600_000, 0])).toEqual(['RUNNING', 'FAILED']);
});
