import { expect, test } from 'vitest';
import { actor } from '../../../runtime/actor/actor.js';
import { HandDrivenNode } from '../../../runtime/actor/hand-driven-node.fixture.js';
import { messages, t } from '../../../runtime/schema/schema.js';
import { SCHEDULER_ACTOR } from '../../../scheduler/index.js';
import { SCRIPTED_FUNCTION } from '../durable/script.js';
import { runningScripts } from '../durable/scripted-executor.js';
import { observingSubmissions } from '../flow/observing-submissions.js';
import { RunLog } from '../run-log.js';
import { observingWork } from './instrumented.js';

const SNOOZE = { ok: false, snoozeMs: 1 };

const definition = actor(messages('worker', { write: {}, start: {}, abort: {}, submit: { submissionId: t.string } }), {
  init: () => ({ workId: 0 }),
  on: {
    write: (context) => context.storage.put('unsynced', 1),
    start: (context, state) => void (state.workId = context.startWork('task', { executionId: 'mail=a' })),
    abort: (context, { workId }) => context.abortWork(workId),
    submit: (context) => context.observe({ type: 'accepted' }),
  },
});

/** The worker's disk syncs only at the step `sync`. */
function runAfter(...steps: string[]) {
  const bench = new HandDrivenNode(observingWork([{ name: 'worker', definition, params: null }]));
  for (const type of steps) {
    if (type === 'sync') bench.storage.sync();
    else if (type === 'snooze') bench.node.workDone(1, SNOOZE);
    else bench.tell('n1/worker', { type });
  }
  const log = new RunLog();
  for (const record of bench.observed) log.observe(record);
  return log.get('mail=a');
}

test('the result of an attempt is observed while the disk is stalled', () => {
  expect(runAfter('start', 'write', 'snooze')).toMatchObject({ works: [], snoozes: [{ result: SNOOZE }] });
});

test('an attempt that waits for the disk has not started', () => {
  expect(runAfter('write', 'start')).toBeUndefined();
});

test.each([
  ['after', ['start', 'write', 'abort', 'snooze']],
  ['before', ['write', 'start', 'abort', 'sync', 'snooze']],
])('the result of an aborted attempt is ignored if the disk stalled %s the attempt started', (_when, steps) => {
  expect(runAfter(...steps)).toMatchObject({ works: [{ abortedMs: 0, endedMs: 0 }], snoozes: [] });
});

test('only the arrival of a submission is observed while the disk is stalled', () => {
  const bench = new HandDrivenNode(observingSubmissions([{ name: SCHEDULER_ACTOR, definition, params: null }]));
  bench.tell(`n1/${SCHEDULER_ACTOR}`, { type: 'write' });
  bench.tell(`n1/${SCHEDULER_ACTOR}`, { type: 'submit', submissionId: 'a' });
  expect(bench.types()).toEqual(['submission-arrived']);
});

test('a script is observed while the disk is stalled', () => {
  const worker = actor(messages('worker', { start: {}, 'journal-calls': { calls: t.plain } }), {
    init: () => ({}),
    on: {
      start(context) {
        const executor = { kind: 'function', name: SCRIPTED_FUNCTION, input: [] };
        context.storage.put('unsynced', 1);
        context.startWork('task', { executionId: 'mail=a', fencingToken: 7, executor, durable: { scope: 'mail=a' } });
      },
      'journal-calls': (context) => context.cancelWork(-7),
    },
  });
  const actors = observingWork([{ name: 'worker', definition: worker, params: null }]);
  const bench = new HandDrivenNode(runningScripts(actors, 'worker'));
  bench.tell('n1/worker', { type: 'start' });
  expect(bench.types()).toEqual(['work-started', 'script-started', 'work-cancelled']);
});
