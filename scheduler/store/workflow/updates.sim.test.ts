import { expect, test } from 'vitest';
import type { Operation } from '../../../protocols/coordinator/index.js';
import { raftCoordinator } from '../../../protocols/raft/coordinator/coordinator.js';
import { plainSizeBytes } from '../../../protocols/store/index.js';
import { flowOf } from '../../../service/node/driven-run.fixture.js';
import { bytesPutBy } from '../../capacity/gate.js';
import { NEWEST_VERSION, OLDEST_VERSION } from '../../model/cluster-versions.js';
import type { RunRecord } from '../../model/run/records.js';
import { schedulerActors } from '../../program.js';
import type { SchedulerRequest } from '../../requests/messages.js';
import { SingleNode, withCoordinatorHandlers } from '../../single-node.fixture.js';
import { isUpdateKey, KEYS } from '../keys.js';
import { put } from '../operations.js';
import { packRun } from '../packed-run.js';
import { beforeUpdates, mergedEntries, putUpdate } from './updates.js';

class Chains extends SingleNode {
  constructor(newest = NEWEST_VERSION, onWrite = (_bytes: number): void => undefined) {
    const coordinator = withCoordinatorHandlers(raftCoordinator, (handle, context, message) => {
      if (message.type === 'txn') onWrite(bytesPutBy(message['then'] as readonly Operation[]));
      handle(context);
    });
    super(coordinator, ...schedulerActors(coordinator.guarantees, { slots: 64 }, { newest, members: [], stores: [] }));
    this.passMs(16_000, 100);
  }
  request(request: SchedulerRequest): Record<string, unknown> {
    return this.ask('n1/scheduler', request)!;
  }
  start(length: number, submissionId = '1'): void {
    const steps = Array.from({ length }, (_, n) => `{ id: s${n}, ${n === 0 ? '' : `after: s${n - 1}, `}RUN }`);
    this.request({ type: 'submit', submissionId, task: flowOf(`steps: [${steps.join(', ')}]`) });
    this.passMs(20);
  }
  endSteps(rounds: number): void {
    for (let round = 0; round < rounds; round++) {
      for (const { workId } of this.node.works.splice(0)) this.node.node.workDone(workId, { ok: true, value: round });
      this.passMs(10);
    }
  }
  show(executionId = 'flow=1'): RunRecord {
    return this.request({ type: 'show', executionId })['execution'] as RunRecord;
  }
  get updateKeys(): readonly string[] {
    return this.read(KEYS.runs).flatMap(({ key }) => (isUpdateKey(key) ? key : []));
  }
}

const succeededIn = ({ steps }: RunRecord): number => steps!.filter(({ state }) => state === 'SUCCEEDED').length;

test('the bytes of a step do not grow with the number of steps', () => {
  const [few, many] = [10, 100].map((length) => {
    let bytes = 0;
    const node = new Chains(NEWEST_VERSION, (written) => (bytes += written));
    bytes = 0;
    node.start(length);
    node.endSteps(length);
    expect(node.show().state).toBe('SUCCEEDED');
    expect(node.read(KEYS.runs)).toEqual([]);
    return bytes / length;
  });
  expect(many).toBeLessThan(1.1 * few!);
});

test('a cancellation keeps the steps that only the updates hold, and cancels the running step', () => {
  const node = new Chains();
  node.start(10);
  node.endSteps(3);
  expect(node.updateKeys).toHaveLength(3);
  node.request({ type: 'cancel', executionId: 'flow=1' });
  node.passMs(100);
  expect(succeededIn(node.show())).toBe(3);
  expect(node.show('flow=1+s3').state).toBe('CANCELLED');
  expect(node.read(KEYS.runs)).toEqual([]);
});

test.each([3, 20])('a list of %i has the current steps of workflows whose updates span pages', (limit) => {
  const node = new Chains();
  for (let n = 20; n > 0; n--) node.start(20, String(n));
  node.endSteps(6);
  const open = node.request({ type: 'list', limit, state: 'RUNNING', workflows: true })['open'] as RunRecord[];
  expect(open.map(succeededIn)).toEqual(Array.from({ length: limit }, () => 6));
  expect(new Set(open.map(({ executionId }) => executionId)).size).toBe(limit);
});

test('the record is rewritten before its updates outgrow it', () => {
  const node = new Chains();
  node.request({ type: 'submit', submissionId: '1', task: flowOf('shards: { count: 60, atOnce: 1 }, RUN') });
  node.passMs(20);
  node.endSteps(50);
  expect(node.updateKeys.length).toBeLessThan(25);
  expect(node.show().steps![0]!.elements!.filter(({ state }) => state === 'SUCCEEDED')).toHaveLength(50);
});

test('the conductor shortens the reasons of a run that would outgrow its record', () => {
  const node = new Chains();
  const task = flowOf('shards: { count: 1000, atOnce: 16 }, retry: { maxAttempts: 1 }, RUN');
  node.request({ type: 'submit', submissionId: '1', task });
  node.passMs(20);
  const failure = { ok: false, error: 'x'.repeat(500), mayHaveHappened: false } as const;
  for (let round = 0; round < 200 && node.show().state === 'RUNNING'; round++) {
    for (const { workId } of node.node.works.splice(0)) node.node.node.workDone(workId, failure);
    node.passMs(10);
    expect(plainSizeBytes(node.show())).toBeLessThanOrEqual(1_000_000);
  }
  expect(node.show().state).toBe('FAILED');
});

test('an update is refused if the decoded run could outgrow a record, however short its JSON is', () => {
  const node = new Chains();
  node.start(1);
  const withDigits = (count: number): RunRecord => {
    const run = node.show();
    return { ...run, steps: [{ ...run.steps![0]!, result: Array.from({ length: count }, () => 0) }] };
  };
  const stored = beforeUpdates({ ...node.read(KEYS.runs)[0]!, value: packRun(withDigits(100_000), 1)! })!;
  const run = stored.placed.value.execution;
  const adding = (count: number): RunRecord => ({
    ...run,
    steps: [{ ...run.steps![0]!, resultTypes: withDigits(count).steps![0]!.result }],
  });
  expect(putUpdate(stored, adding(10_000))).toBeDefined();
  expect(putUpdate(stored, adding(12_000))).toBeUndefined();
});

test('a cluster of the last release gets no updates', () => {
  const node = new Chains(OLDEST_VERSION);
  node.start(10);
  node.endSteps(3);
  expect(node.updateKeys).toEqual([]);
  expect(succeededIn(node.show())).toBe(3);
});

test('no update is applied after a missing one', () => {
  const node = new Chains();
  node.start(10);
  node.endSteps(3);
  const [record, , ...later] = node.read(KEYS.runs).toSorted((left, right) => left.modRevision - right.modRevision);
  expect(mergedEntries([record!, ...later])).toEqual([record]);
});

test.each(['{', '[[["steps",0,"state"],7]]', '[[["state"],"FAILED"]]'])('the update %s hides its run', (text) => {
  const node = new Chains();
  node.start(10);
  node.endSteps(1);
  node.write([put(node.updateKeys[0]!, text)]);
  expect(node.request({ type: 'list', limit: 10, state: 'RUNNING', workflows: true })['open']).toEqual([]);
});
