import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { raftCoordinator } from '../protocols/raft/coordinator/coordinator.js';
import { createCalendar } from '../runtime/node/calendar.js';
import type { Calendar } from '../runtime/ports.js';
import type { Message } from '../runtime/schema/data.js';
import type { AttemptResult } from './model/executors/work.js';
import { DEFAULT_RETRY, type TaskDefinition } from './model/task.js';
import { schedulerActors } from './program.js';
import { SingleNode, taskOf } from './single-node.fixture.js';
import { KEYS } from './store/keys.js';

const MINUTE = 60_000;
const HOUR = 60 * MINUTE;
const DAY = 24 * HOUR;
const DONE = { ok: true, value: null } as const;
const FAILED = { ok: false, error: 'no', mayHaveHappened: false } as const;
const CRON = { kind: 'cron', timeZone: 'UTC', misfire: 'skip', misfireGraceMs: 1_000, overlap: 'skip' } as const;

/** The only member of its cluster, ten minutes after its start. */
class SleepingNode extends SingleNode {
  readonly startsMs: number[] = [];
  /** How each attempt ends as soon as it starts. With null, attempts keep running. */
  result: AttemptResult | null = DONE;

  constructor() {
    super(
      {
        ...raftCoordinator,
        memberActors: (node, cluster) => raftCoordinator.memberActors(node, cluster, { sleepsWhenIdle: true }),
      },
      ...schedulerActors(raftCoordinator.guarantees, { isSole: true, slots: 2, retentionCount: 50 }),
    );
    this.skipMs(10 * MINUTE - this.nowMs);
  }
  protected override calendar(): Calendar {
    return createCalendar();
  }
  get nowMs(): number {
    return this.node.nowUs / 1000;
  }
  submit(fields: Partial<TaskDefinition>, submissionId = '1'): void {
    this.node.tell('n1/scheduler', { type: 'submit', submissionId, task: { ...taskOf('a'), ...fields } } as Message);
  }
  /** Passes time, and returns the number of turns and log records that it took. */
  run(ms: number): { readonly turns: number; readonly writes: number } {
    const { node, storage, works } = this.node;
    const [step, lsn] = [node.step, storage.lastLsn];
    const endWork = (): void => {
      for (const { workId } of this.result === null ? [] : works.splice(0)) {
        this.startsMs.push(this.nowMs);
        node.workDone(workId, this.result!);
      }
    };
    this.skipMs(ms, endWork);
    return { turns: node.step - step, writes: storage.lastLsn - lsn };
  }
  /** Checks that the attempts started at these times, at most 100 ms late. */
  expectStarts(expectedMs: readonly number[]): void {
    expect(this.startsMs.map((atMs) => atMs - (atMs % 100))).toEqual(expectedMs);
  }
}

const NOTHING = { turns: 0, writes: 0 };
const START = 10 * MINUTE;

let node: SleepingNode;
beforeEach(() => {
  node = new SleepingNode();
});
afterEach(() => {
  expect(node.node.observed.filter(({ observation }) => observation.type === 'actor-failed')).toEqual([]);
});

describe('a sole node takes no turns and writes nothing', () => {
  it('for 30 days if it has no work', () => {
    expect(node.node.node.waits()).toEqual([]);
    expect(node.run(30 * DAY)).toEqual(NOTHING);
    expect(node.read(KEYS.workers)).toHaveLength(1);
  });

  it.each([{}, { priority: 7 }, { limit: { key: 'k', atOnce: 1 } }])('until a delayed run of %j is due', (fields) => {
    node.submit({ ...fields, schedule: { kind: 'delay', delayMs: 20 * DAY } });
    node.run(5 * MINUTE);
    expect(node.run(20 * DAY - 6 * MINUTE)).toEqual(NOTHING);
    node.run(2 * MINUTE);
    node.expectStarts([START + 20 * DAY]);
  });

  it('until a retry is due', () => {
    node.result = FAILED;
    node.submit({ retry: { ...DEFAULT_RETRY, maxAttempts: 2, initialMs: HOUR, maxMs: HOUR, jitterPercent: 0 } });
    node.run(5 * MINUTE);
    expect(node.run(50 * MINUTE)).toEqual(NOTHING);
    node.run(DAY);
    node.expectStarts([START, START + HOUR]);
  });

  it('until a rate limit allows the next run', () => {
    for (const id of '12') node.submit({ limit: { key: 'k', starts: 1, perMs: HOUR } }, id);
    node.run(5 * MINUTE);
    expect(node.run(50 * MINUTE)).toEqual(NOTHING);
    node.run(DAY);
    node.expectStarts([START, START + HOUR]);
  });

  it('while its slots are busy and more runs wait', () => {
    node.result = null;
    for (const id of '123') node.submit({ timeoutMs: DAY }, id);
    node.run(5 * MINUTE);
    expect(node.run(HOUR)).toEqual(NOTHING);
    node.result = DONE;
    node.run(1_000);
    expect(node.startsMs).toHaveLength(3);
  });

  it('while a tick is queued behind a long run', () => {
    node.result = null;
    node.submit({ schedule: { ...CRON, expression: '0 * * * *', overlap: 'queue-one' }, timeoutMs: DAY });
    node.run(2 * HOUR - 5 * MINUTE);
    expect(node.run(50 * MINUTE)).toEqual(NOTHING);
    node.run(35 * MINUTE);
    node.result = DONE;
    node.run(1_000);
    expect(node.startsMs).toHaveLength(2);
    const outcomes = node.read(KEYS.ticks).map(({ value }) => (value as { readonly outcome: string }).outcome);
    expect(outcomes).toEqual(['ran', 'coalesced', 'ran']);
  });

  it('while a due run is paused', () => {
    node.ask('n1/scheduler', { type: 'change-task', name: 'a', change: 'pause' } as Message);
    node.submit({});
    node.run(5 * MINUTE);
    expect(node.run(DAY)).toEqual(NOTHING);
    node.expectStarts([]);
  });

  it('until a workflow times out', () => {
    node.result = null;
    const { executor, retry, leaseMs, simulate } = taskOf('a');
    const step = { id: 's', after: [], when: 'succeeded', executor, retry, timeoutMs: DAY, leaseMs, simulate };
    const steps = [step] as Extract<TaskDefinition['executor'], { kind: 'workflow' }>['steps'];
    node.submit({ executor: { kind: 'workflow', steps }, retry: { ...retry, maxAttempts: 1 }, timeoutMs: 2 * HOUR });
    node.run(5 * MINUTE);
    expect(node.run(114 * MINUTE)).toEqual(NOTHING);
    expect(node.read(KEYS.runs)).toHaveLength(1);
    node.run(MINUTE + 100);
    expect(node.read(KEYS.runs)).toEqual([]);
  });

  it('until its history expires, and again afterwards', () => {
    node.submit({ dedupeKey: 'k' });
    node.run(5 * MINUTE);
    expect(node.run(DAY - 6 * MINUTE)).toEqual(NOTHING);
    node.run(5 * MINUTE);
    expect(node.run(28 * DAY)).toEqual(NOTHING);
    expect(node.read(KEYS.doneRuns)).toHaveLength(1);
    node.run(DAY + 5 * MINUTE);
    expect(node.read(KEYS.doneRuns)).toEqual([]);
    expect(node.node.node.waits()).toEqual([]);
  });
});

describe('a sleeping node', () => {
  it.each([
    { expression: '0 0 * * *', everyMs: DAY, days: 30 },
    { expression: '0 * * * *', everyMs: HOUR, days: 2 },
  ])(
    'runs the schedule $expression on time for $days days, at a fixed cost per tick',
    ({ expression, everyMs, days }) => {
      node.submit({ schedule: { ...CRON, expression } });
      const { turns } = node.run(days * DAY);
      const ticks = (days * DAY) / everyMs;
      node.expectStarts(Array.from({ length: ticks }, (_, n) => (n + 1) * everyMs));
      expect(turns / ticks).toBeLessThan(100);
      expect(node.read(KEYS.ticks)).toHaveLength(DAY / everyMs);
    },
  );

  it('deletes the runs beyond the count limit', () => {
    for (let n = 0; n < 60; n++) {
      node.submit({}, `${n}`);
      node.run(100);
    }
    node.run(3 * MINUTE);
    expect(node.read(KEYS.doneRuns)).toHaveLength(50);
  });

  it('closes a circuit breaker that no run waits for', () => {
    node.result = FAILED;
    node.submit({
      retry: { ...DEFAULT_RETRY, maxAttempts: 1 },
      limit: { key: 'k', breaker: { failures: 1, pauseMs: 100 } },
    });
    node.run(3 * HOUR);
    expect(node.node.types().filter((type) => type.startsWith('breaker-'))).toEqual([
      'breaker-opened',
      'breaker-closed',
    ]);
  });

  it('reports a missing handler', () => {
    node.ask('n1/runner', { type: 'offer-work', offer: { types: [] } } as Message);
    node.submit({});
    node.run(MINUTE);
    expect(node.node.types()).toContain('handler-missing');
  });

  it.each([HOUR, -5 * MINUTE])('follows a wall clock that jumps by %i ms', (jumpMs) => {
    node.submit({ schedule: { ...CRON, expression: '0 2 * * *' } });
    node.run(10 * MINUTE);
    node.node.wallAheadUs = 1000 * jumpMs;
    node.node.tell('n1/clock', { type: 'check-for-sleep' });
    node.run(3 * HOUR);
    node.expectStarts([2 * HOUR - jumpMs]);
  });

  it('lets a service registration expire', () => {
    const registration = { service: 'a', instance: 'b', url: 'http://b.example.org', ttlMs: HOUR, load: 0 };
    for (let n = 0; n < 2; n++) node.ask('n1/scheduler', { type: 'register-instance', registration } as Message);
    node.run(HOUR - MINUTE);
    expect(node.read(KEYS.services)).toHaveLength(1);
    node.run(2 * MINUTE);
    expect(node.read(KEYS.services)).toEqual([]);
  });

  it("reports that its worker's lease has its full time left", () => {
    node.run(DAY);
    expect(node.ask('n1/runner', { type: 'tell-figures' })).toMatchObject({ leaseLeftMs: 300_000 });
  });

  it('polls for a while after many requests, and then sleeps again', () => {
    const operations = [{ kind: 'get', key: 'a' }];
    for (let n = 0; n < 1_000; n++) node.node.tell('n1/coordinator', { type: 'read', operations } as Message);
    expect(node.node.node.waits()).toContainEqual(expect.stringMatching(/^runner waits for its timer mirror\//));
    node.run(10 * MINUTE);
    expect(node.run(DAY)).toEqual(NOTHING);
    expect(node.read(KEYS.workers)).toHaveLength(1);
  });

  it('steps down if its disk stalls', () => {
    node.submit({});
    for (let n = 0; n < 30; n++) node.node.advance(100_000);
    node.run(1);
    expect(node.node.types()).toContain('raft-became-follower');
  });

  it('restarts every periodic timer when it gains a learner', () => {
    node.run(DAY);
    const changes = [{ change: 'add-learner', node: 'n3' }];
    node.ask('n1/raft', { type: 'change-configuration', requestId: 'c', changes, transition: 'auto' } as Message);
    node.run(2 * MINUTE);
    const awake = new SingleNode(raftCoordinator, ...schedulerActors(raftCoordinator.guarantees, { isSole: true }));
    awake.skipMs(2 * MINUTE);
    const timersOf = (one: SingleNode): readonly string[] =>
      one.node.node
        .waits()
        .filter((wait) => wait.includes('its timer') && !wait.endsWith('reap'))
        .sort();
    expect(timersOf(node)).toEqual(timersOf(awake));
  });
});
