import { coordinatorAnswers } from '../../../../protocols/coordinator/index.js';
import { newStoreClient, storeTimers, type StoreClient } from '../../../../protocols/recipes/client/client.js';
import { entriesOf, openMirror } from '../../../../protocols/recipes/client/mirror.js';
import { storeHandlers, storeTimedOut } from '../../../../protocols/recipes/client/routing.js';
import { actor, type ActorSpec } from '../../../../runtime/actor/actor.js';
import { addressOf } from '../../../../runtime/actor/address.js';
import type { Context } from '../../../../runtime/actor/context.js';
import type { Random } from '../../../../runtime/ports.js';
import { combineMessages, messages, type MessageOf } from '../../../../runtime/schema/schema.js';
import { DEFAULT_SIMULATE, type TaskDefinition, type WorkInput } from '../../../../scheduler/index.js';
import { RUNNER_ACTOR, type AttemptResult, type RunnerRequest } from '../../../../scheduler/model/index.js';
import { decodePlaced, tokenOf, workPrefix } from '../../../../scheduler/store/index.js';
import type { SimulatedWork, SimulatedWorkOutcome } from '../../../../sim/scenario.js';
import { simulateTaskWork } from './simulated-work.js';

/** Two of every three attempts of this task are handed over to another worker. */
export const HANDED_OVER_TASK = 'long-moving';
const REPORT_EVERY_MS = 250;

/** Generates tasks that run for seconds. They report progress if the members run `PROGRESS_REPORTER`. */
export function drawLongTasks(random: Random): readonly TaskDefinition[] {
  const long = (id: string, maxAttempts: number, how: Partial<TaskDefinition['simulate']>): TaskDefinition => ({
    id,
    description: '',
    schedule: { kind: 'now' },
    executor: { kind: 'function', name: 'simulated', input: null },
    retry: { maxAttempts, initialMs: 100, maxMs: 400, multiplier: 2, jitterPercent: 20 },
    timeoutMs: 5_000,
    heartbeatMs: 2_000,
    leaseMs: 1_500,
    dedupeKey: '',
    simulate: { ...DEFAULT_SIMULATE, minDurationMs: 300, maxDurationMs: random.between(1_000, 3_000), ...how },
  });
  return [
    long('long-steady', 6, {}),
    long('long-flaky', 6, { failFirst: 2 }),
    long('long-once', 1, {}),
    long(HANDED_OVER_TASK, random.between(1, 3), { exitCode: random.between(0, 1), maxDurationMs: 1_000 }),
  ];
}

/** Like `simulateTaskWork`, but some attempts are handed over, as if their node were shutting down. */
export function simulateLongWork(work: SimulatedWork): SimulatedWorkOutcome {
  const { taskId, attempt } = work.input as unknown as WorkInput;
  const usual = simulateTaskWork(work);
  if (taskId !== HANDED_OVER_TASK || attempt % 3 === 0) return usual;
  const result: AttemptResult = {
    ok: false,
    error: 'stopped',
    mayHaveHappened: true,
    outcome: 'handed-over',
    progress: attempt,
  };
  return { durationMs: usual.durationMs, result };
}

const reporterMessages = combineMessages(
  'teller',
  messages('teller', { 'tell-now': {} }),
  storeTimers,
  coordinatorAnswers,
);
type ReporterState = { readonly store: StoreClient };
const ignore = (): void => undefined;

const reporter = actor(reporterMessages, {
  init: (): ReporterState => ({ store: newStoreClient() }),
  start(context, state) {
    openMirror(context, state.store, 'work', workPrefix(context.node));
    context.setTimer('tell', REPORT_EVERY_MS, { type: 'tell-now' });
  },
  on: {
    ...storeHandlers<ReporterState, Context<MessageOf<typeof reporterMessages>>>(ignore),
    'tell-now'(context, state) {
      context.setTimer('tell', REPORT_EVERY_MS, { type: 'tell-now' });
      for (const entry of entriesOf(state.store, 'work').values()) {
        const given = decodePlaced(entry);
        if (given?.value.execution.task.heartbeatMs === undefined) continue;
        const { executionId } = given.value.execution;
        const progress: RunnerRequest = {
          type: 'progress',
          executionId,
          token: tokenOf(given),
          value: Math.floor(context.nowMs()),
        };
        context.send(addressOf(context.node, RUNNER_ACTOR), progress);
      }
    },
  },
  signals: { askTimedOut: (context, state, question) => storeTimedOut(context, state, question, ignore) },
});

/**
 * Simulated attempts cannot report progress themselves. This actor reports progress for every attempt on its node whose
 * task has a heartbeat.
 */
export const PROGRESS_REPORTER: ActorSpec = Object.freeze({ name: 'teller', definition: reporter, params: null });
