import { RAFT_ACTOR, raftAnswers } from '../../../protocols/raft/index.js';
import { actor, type ActorSpec } from '../../../runtime/actor/actor.js';
import { addressOf } from '../../../runtime/actor/address.js';
import type { Context } from '../../../runtime/actor/context.js';
import { combineMessages, messages, type MessageOf } from '../../../runtime/schema/schema.js';
import { CLOCK_ACTOR } from '../../../scheduler/clock/index.js';
import { RUNNER_ACTOR, runnerAnswers } from '../../../scheduler/model/index.js';

export const HOST_ACTOR = 'host';
const CHECK_EVERY_MS = 1_000;
const TOLERANCE_MS = 100;
const RETRY_MS = 500;
const JOINING = Object.freeze(['n2', 'n3']);

const hostMessages = combineMessages(
  'host',
  messages('host', { 'check-clock': {}, grow: {} }),
  raftAnswers,
  runnerAnswers,
);
type HostContext = Context<MessageOf<typeof hostMessages>>;

export interface HostState {
  /** The wall clock minus the monotonic clock, as last reported to the clock actor. */
  offsetMs: number;
  hasPeers: boolean;
  /** How many membership changes have been committed. */
  changesDone: number;
}

/** Each new node becomes a learner first, as with `orrery member add`. */
const CHANGES = Object.freeze(
  JOINING.flatMap((node) => (['add-learner', 'add-voter'] as const).map((change) => ({ change, node }))),
);

/** Stands in for the process of a node that starts without peers. It watches the wall clock, and adds two members. */
const host = actor(hostMessages, {
  init: (): HostState => ({ offsetMs: 0, hasPeers: false, changesDone: 0 }),
  start(context, state) {
    checkClock(context, state);
    if (state.hasPeers) grow(context, state);
  },
  on: {
    'check-clock': checkClock,
    grow,
    proposed(context, state, { requestId }) {
      if (requestId !== `grow-${state.changesDone}`) return;
      state.changesDone++;
      grow(context, state);
    },
    'propose-failed': () => undefined,
    'runner-figures': () => undefined,
  },
  signals: { askTimedOut: () => undefined },
});

export const SOLE_HOST: ActorSpec = Object.freeze({ name: HOST_ACTOR, definition: host, params: null });

function checkClock(context: HostContext, state: HostState): void {
  context.setTimer('clock', CHECK_EVERY_MS, { type: 'check-clock' });
  const offsetMs = context.wallMs() - context.nowMs();
  if (Math.abs(offsetMs - state.offsetMs) <= TOLERANCE_MS) return;
  state.offsetMs = offsetMs;
  context.send(addressOf(context.node, CLOCK_ACTOR), { type: 'check-for-sleep' });
}

function grow(context: HostContext, state: HostState): void {
  state.hasPeers = true;
  context.save(state);
  context.send(addressOf(context.node, RUNNER_ACTOR), { type: 'peers-added' });
  const change = CHANGES[state.changesDone];
  if (change === undefined) return context.cancelTimer('grow');
  const request = { requestId: `grow-${state.changesDone}`, changes: [change], transition: 'auto' };
  context.ask(
    addressOf(context.node, RAFT_ACTOR),
    { type: 'change-configuration', ...request },
    { timeoutMs: RETRY_MS },
  );
  context.setTimer('grow', RETRY_MS, { type: 'grow' });
}
