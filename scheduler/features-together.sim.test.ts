import { afterEach, beforeEach, expect, test } from 'vitest';
import type { Plain } from '../runtime/schema/data.js';
import { flowOf } from '../service/node/driven-run.fixture.js';
import type { TaskDefinition } from './model/task.js';
import { exampleRun } from './single-node.fixture.js';
import { inNamespace } from './model/namespaces/names.js';
import { putInPlace } from './store/places.js';
import type { RunRecord } from './model/run/records.js';
import { WholeNode } from './whole-node.fixture.js';
import type { AttemptResult, WorkInput } from './model/executors/work.js';

/** A node whose attempts finish with the results that the test supplies. */
class WorkingNode extends WholeNode {
  submit(task: TaskDefinition, submissionId = '1'): string | undefined {
    return this.request({ type: 'submit', submissionId, task })?.type;
  }
  /** Advances time by one second and returns the running attempts. */
  running(): readonly WorkInput[] {
    this.passMs(1_000, 20);
    return this.node.works.map(({ input }) => input as WorkInput);
  }
  /** Finishes the oldest running attempt. */
  end(result: AttemptResult): void {
    expect(this.running()).not.toEqual([]);
    this.node.node.workDone(this.node.works.shift()!.workId, result);
    this.passMs(200, 20);
  }
  shown(executionId = 'flow=1'): RunRecord | null {
    const answer = this.request({ type: 'show', executionId });
    return answer?.type === 'shown' ? answer.execution : null;
  }
}

const DONE = { ok: true, value: null } as const;
const FAILED = { ok: false, error: 'no', mayHaveHappened: false } as const;
const HANDED_OVER = { ...FAILED, mayHaveHappened: true, outcome: 'handed-over', classes: ['handed-over'] } as const;
const nested = (levels: number): Plain => (levels === 0 ? 1 : [nested(levels - 1)]);

let node: WorkingNode;
beforeEach(() => {
  node = new WorkingNode();
});
afterEach(() => {
  expect(node.node.types().filter((type) => type.startsWith('actor-') && type !== 'actor-started')).toEqual([]);
});

test('a hand-over neither waits for the retry budget nor consumes it', () => {
  node.submit(flowOf('RUN, route: { shard: a }, limit: { retryBudget: { percent: 100, floor: 1, per: 1h } }'));
  for (const result of [HANDED_OVER, HANDED_OVER, FAILED, HANDED_OVER, FAILED]) node.end(result);
  node.passMs(3_000, 100);
  expect(node.shown()).toMatchObject({ state: 'PENDING', attempt: 5 });
});

test('a first attempt adds to the retry budget even if its record cannot be packed', () => {
  const task = flowOf('RUN, limit: { retryBudget: { percent: 100, floor: 1, per: 1h } }');
  node.submit({ ...task, executor: { kind: 'function', name: 'resize', input: new Uint8Array(3) } });
  node.end(FAILED);
  expect(node.running()).toMatchObject([{ attempt: 2 }]);
});

test('a checkpoint survives a hand-over and a rollback', () => {
  const rollout = 'rollout: { versions: [{ name: v2, run: { shell: new }, weight: 100 }], rollBack: { failures: 1 } }';
  node.submit(flowOf(`RUN, ${rollout}, route: { node: n1 }`));
  node.end({ ...HANDED_OVER, progress: 7 });
  expect(node.running()).toMatchObject([{ checkpoint: 7, executor: { command: 'new' } }]);
  node.end(FAILED);
  expect(node.running()).toMatchObject([{ checkpoint: 7, executor: { command: 'work' } }]);
});

test('drops progress that is nested too deeply', () => {
  node.submit(flowOf('RUN'));
  node.end({ ...FAILED, progress: 7 });
  node.end({ ...HANDED_OVER, progress: nested(62) });
  expect(node.running()).toMatchObject([{ attempt: 3, checkpoint: 7 }]);
});

test('drops a result that is nested too deeply', () => {
  node.submit(flowOf('RUN'));
  node.end({ ok: true, value: nested(62) });
  expect(node.shown()).toMatchObject({ state: 'SUCCEEDED', result: { notKept: expect.any(String) as string } });
});

test('rejects a definition that is nested too deeply', () => {
  const task = flowOf('RUN');
  expect(node.submit({ ...task, executor: { kind: 'function', name: 'f', input: nested(60) } })).toBe('rejected');
});

test('truncates a long error message at a character boundary', () => {
  node.submit(flowOf('RUN, retry: { maxAttempts: 6, initial: 1ms }'));
  for (let attempt = 1; attempt <= 6; attempt++) node.end({ ...FAILED, error: `a${'😀'.repeat(3_000)}` });
  expect(node.shown()?.history.map(({ outcome }) => outcome)).toEqual(Array(6).fill('failed'));
});

test('a forEach step fails if its input is not a list, whatever fields that input has', () => {
  node.submit(flowOf('steps: [{ id: a, RUN }, { id: b, after: a, forEach: a, RUN }]'));
  node.end({ ok: true, value: { notKept: { toString: 1 } } });
  expect(node.shown()?.history[0]?.detail).toContain('returned no list');
});

test('a full quota accepts a duplicate, but rejects a new key and a retry', () => {
  node.request({ type: 'set-quota', namespace: 'acme', quota: { open: 1 } });
  const task = inNamespace(flowOf('RUN, dedupeKey: k, dedupeFor: 1h'), 'acme');
  const other = { ...task, dedupeKey: 'other' };
  const retry = () => node.request({ type: 'retry-run', executionId: 'acme:flow=1', submissionId: 'r', fresh: true });
  expect([node.submit(task), node.submit(task, '2'), node.submit(other, '3')]).toEqual([
    'accepted',
    'accepted',
    'rejected',
  ]);
  node.end(DONE);
  expect([node.submit(other, '4'), retry()?.type]).toEqual(['accepted', 'rejected']);
  node.end(DONE);
  expect(retry()).toMatchObject({ executionId: 'acme:flow=r', isDuplicate: false });
});

test('shards respect their limit, and a shard that was handed over is compensated even if it later fails', () => {
  node.submit(flowOf('shards: 2, limit: { atOnce: 1 }, steps: [{ id: a, RUN, UNDO, retry: { never: [3] } }]'));
  expect(node.running()).toHaveLength(1);
  const movedId = node.running()[0]!.executionId;
  const failed = { ...FAILED, classes: ['3'] };
  for (const result of [HANDED_OVER, failed, failed]) node.end(result);
  node.passMs(3_000, 100);
  expect(node.running()).toMatchObject([{ executionId: `${movedId}+undo` }]);
  node.end(DONE);
  expect(node.shown()?.undo?.state).toBe('UNDONE');
});

test("a step's timeout is limited to the time that its run has left", () => {
  const flow = flowOf('timeout: 30s, steps: [{ id: a, timeout: 1h, RUN }]');
  node.submit(flow);
  expect(node.running()[0]?.timeoutMs).toBeLessThanOrEqual(30_000);
});

test('a step that is assigned after its deadline does not start', () => {
  node.write(putInPlace({ ...exampleRun('late=1', 'PENDING', 1), deadlineMs: 2 }, 1, 0));
  expect(node.running()).toEqual([]);
  expect(node.shown('late=1')).toMatchObject({
    state: 'FAILED',
    history: [{ detail: expect.stringContaining('not started') }],
  });
});

test('rejects a retry with a new input if a version has its own input', () => {
  const version = '{ name: v2, run: { function: g, input: 17 }, weight: 100 }';
  node.submit(flowOf(`run: { function: f, input: 17 }, rollout: { versions: [${version}] }`));
  node.end(DONE);
  const retried = node.request({ type: 'retry-run', executionId: 'flow=1', submissionId: 'r', input: 18, fresh: true });
  expect(retried).toMatchObject({ type: 'not-retried', reason: expect.stringContaining('version v2 would not get') });
});
