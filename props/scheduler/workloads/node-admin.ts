import { actor, type ActorSpec } from '../../../runtime/actor/actor.js';
import { addressOf } from '../../../runtime/actor/address.js';
import type { Context } from '../../../runtime/actor/context.js';
import type { Message } from '../../../runtime/schema/data.js';
import type { Random } from '../../../runtime/ports.js';
import { combineMessages, messages, t, type MessageOf } from '../../../runtime/schema/schema.js';
import { RUNNER_ACTOR, runnerAnswers } from '../../../scheduler/model/index.js';
import { pickOne } from '../../../sim/faults/draws.js';
import type { PlannedFault, WorkItem } from '../../../sim/index.js';
import type { Cluster } from './client-workload.js';
import { oneIn } from './draws.js';

const ADMIN_ACTOR = 'admin';
const POLL_MS = 200;
/** A node that has not drained after this many polls is stopped anyway. */
const POLLS_MAX = 15;
const STOPPED: readonly string[] = Object.freeze([RUNNER_ACTOR, 'worker', 'planner', 'dispatcher', 'conductor']);

/**
 * `node-drained` means that the node's worker has reported that it is running no attempts and will start no more.
 */
export type AdminObservation = { readonly type: 'node-drained' | 'node-shut-down' };

const adminMessages = combineMessages(
  'admin',
  messages('admin', {
    'ask-runner': { request: t.plain },
    'shut-down': { poll: t.int },
  }),
  runnerAnswers,
);
type AdminContext = Context<MessageOf<typeof adminMessages>>;

/** Stands in for the process that hosts the scheduler. It reconfigures the worker, and drains and stops the node. */
const admin = actor(adminMessages, {
  init: (params: { readonly stopped: readonly string[] }) => ({ ...params, isDrained: false }),
  on: {
    'ask-runner': (context, _state, { request }) => ask(context, RUNNER_ACTOR, request as unknown as Message),
    'shut-down'(context, { stopped }, { poll }) {
      if (poll < POLLS_MAX) {
        ask(context, stopped.includes(RUNNER_ACTOR) ? RUNNER_ACTOR : 'worker', { type: 'drain' });
        return context.setTimer('poll', POLL_MS, { type: 'shut-down', poll: poll + 1 });
      }
      for (const name of stopped) context.send(addressOf(context.node, name), { type: 'stop-now' });
      context.observe({ type: 'node-shut-down' } satisfies AdminObservation);
    },
    'attempts-left'(context, state, { count, isClosed }) {
      if (isClosed && count === 0) noteDrained(context, state);
    },
    'runner-figures': () => undefined,
    'runner-load': () => undefined,
  },
  signals: { askTimedOut: () => undefined },
});

function ask(context: AdminContext, name: string, request: Message): void {
  context.ask(addressOf(context.node, name), request, { timeoutMs: 1_000 });
}

function noteDrained(context: AdminContext, state: { isDrained: boolean }): void {
  if (!state.isDrained) context.observe({ type: 'node-drained' } satisfies AdminObservation);
  state.isDrained = true;
}

const stopMessages = messages('stop', { 'stop-now': {} });

/**
 * Adds the `admin` actor to a member. The simulator can stop a node only by crashing it, so `admin` simulates a
 * graceful shutdown by asking the other actors to stop.
 */
export function withNodeAdmin(specs: readonly ActorSpec[]): readonly ActorSpec[] {
  const stoppable = ({ definition, ...spec }: ActorSpec): ActorSpec => ({
    ...spec,
    definition: {
      ...definition,
      messages: combineMessages(definition.messages.name, definition.messages, stopMessages),
      on: { ...definition.on, 'stop-now': (context: Context) => context.stop(context.self) },
    },
  });
  const stopped = specs.map(({ name }) => name).filter((name) => STOPPED.includes(name));
  return [
    ...specs.map((spec) => (stopped.includes(spec.name) ? stoppable(spec) : spec)),
    { name: ADMIN_ACTOR, definition: admin, params: { stopped } },
  ];
}

/** Changes the workers' slots and labels. In half of the seeds, the last member is drained and stopped. */
export function drawAdministration(random: Random, { members, faultMs, canDispatch }: Cluster): readonly WorkItem[] {
  const changes = Array.from({ length: canDispatch ? 5 : 0 }, () => {
    const request = pickOne(random, [
      { type: 'offer-slots', slots: random.between(3, 9) },
      { type: 'offer-work', offer: { labels: [`rack=${random.between(1, 3)}`] } },
      { type: 'tell-load' },
    ]);
    const to = `n${random.between(1, members)}/${ADMIN_ACTOR}`;
    return { atMs: random.between(0, pickOne(random, [100, faultMs])), to, message: { type: 'ask-runner', request } };
  });
  const atMs = random.between(1_000, faultMs - 2 * POLLS_MAX * POLL_MS);
  const to = `n${members}/${ADMIN_ACTOR}`;
  const shutDown = { atMs, to, message: { type: 'shut-down', poll: 0 } };
  // Changing the number of slots during a drain must not make the worker accept work again.
  const request = { type: 'offer-slots', slots: 9 };
  const lateChange = { atMs: atMs + 3 * POLL_MS, to, message: { type: 'ask-runner', request } };
  return members > 1 && oneIn(random, 2) ? [...changes, shutDown, ...(canDispatch ? [lateChange] : [])] : changes;
}

export const RESTART_AFTER_SHUTDOWN: PlannedFault = Object.freeze<PlannedFault>({
  name: 'restart-after-shutdown',
  fault: 'crash',
  at: { on: 'node-shut-down', occurrence: 1 },
  target: { kind: 'observer' },
  forMs: 1_000,
  params: {},
});
