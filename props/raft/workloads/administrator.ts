import { actor, type Actor, type Question } from '../../../runtime/actor/actor.js';
import type { Context } from '../../../runtime/actor/context.js';
import { combineMessages, messages, t, type MessageOf } from '../../../runtime/schema/schema.js';
import { RAFT_ACTOR, raftAnswers, type ConfigurationChange } from '../../../protocols/raft/index.js';

export type Transition = 'auto' | 'simple' | 'joint' | 'joint-auto' | 'leave';

const administratorMessages = messages('administrator', {
  change: {
    id: t.string,
    changes: t.array(t.object({ change: t.oneOf('add-voter', 'add-learner', 'remove'), node: t.string })),
    transition: t.oneOf('auto', 'simple', 'joint', 'joint-auto', 'leave'),
  },
  'try-again': { id: t.string },
});
const understood = combineMessages('administrator', administratorMessages, raftAnswers);
type AdministratorMessage = MessageOf<typeof understood>;
type AdministratorContext = Context<AdministratorMessage>;

interface AdministratorState extends AdministratorParameters {
  readonly open: Map<string, OpenChange>;
}

interface OpenChange {
  readonly changes: readonly ConfigurationChange[];
  readonly transition: Transition;
  /** The index of the member that was tried last. */
  member: number;
  /** The number of times that the change was rejected because a learner was lagging. */
  timesLagging: number;
}

type AdministratorParameters = { readonly members: readonly string[]; readonly timeoutMs: number };

/** A learner's promotion is abandoned after this many rejections. */
const TIMES_LAGGING_MAX = 20;

/**
 * Performs membership changes. It tries one member after another until the change succeeds or is rejected as invalid.
 * It gives up on a promotion if the learner does not catch up. Emits `change-invoked` at the start and
 * `change-completed` at the end. `change-completed` has `done`, the requested changes and the log index of the
 * configuration entry.
 */
export const administrator: Actor<AdministratorState, AdministratorMessage, AdministratorParameters> = actor(
  understood,
  {
    init: (params: AdministratorParameters): AdministratorState => ({ ...params, open: new Map() }),
    on: {
      change(context, state, { id, changes, transition }) {
        const member = context.random('member').between(0, state.members.length - 1);
        state.open.set(id, { changes, transition, member, timesLagging: 0 });
        context.observe({ type: 'change-invoked', id });
        attempt(context, state, id);
      },
      'try-again': (context, state, { id }) => attempt(context, state, id),
      proposed: (context, state, { requestId, index }) => complete(context, state, requestId, true, index),
      'propose-failed'(context, state, { requestId, error, reason }) {
        const open = state.open.get(requestId);
        if (open !== undefined && reason === 'learner-lags') open.timesLagging++;
        // The learner may never catch up, for example if it has lost its disk.
        const isHopeless = (open?.timesLagging ?? 0) >= TIMES_LAGGING_MAX;
        if (error === 'invalid' || isHopeless) complete(context, state, requestId, false);
        else tryLater(context, state, requestId);
      },
    },
    signals: {
      askTimedOut: (context, state, question: Question) => tryLater(context, state, String(question.tag)),
    },
  },
);

function attempt(context: AdministratorContext, state: AdministratorState, id: string): void {
  const open = state.open.get(id);
  if (open === undefined) return;
  const { members, timeoutMs } = state;
  open.member = (open.member + 1) % members.length;
  const { changes, transition } = open;
  const to = `${members[open.member]}/${RAFT_ACTOR}`;
  context.ask(to, { type: 'change-configuration', requestId: id, changes, transition }, { timeoutMs, tag: id });
}

function tryLater(context: AdministratorContext, state: AdministratorState, id: string): void {
  if (!state.open.has(id)) return;
  context.setTimer(`try-again/${id}`, context.random('patience').between(20, 200), { type: 'try-again', id });
}

function complete(
  context: AdministratorContext,
  state: AdministratorState,
  id: string,
  done: boolean,
  index: number = 0,
): void {
  const open = state.open.get(id);
  if (open === undefined) return;
  state.open.delete(id);
  context.cancelTimer(`try-again/${id}`);
  const asked = { changes: open.changes, transition: open.transition };
  context.observe({ type: 'change-completed', id, done, index, ...asked });
}
