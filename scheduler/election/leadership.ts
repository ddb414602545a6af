import type { Compare, CoordinatorAnswer } from '../../protocols/coordinator/index.js';
import {
  forgetRequests,
  sendToCoordinator,
  type StoreClient,
  type StoreContext,
} from '../../protocols/recipes/client/client.js';
import { closeMirror } from '../../protocols/recipes/client/mirror.js';
import type { Context } from '../../runtime/actor/context.js';
import { assert } from '../../runtime/assert.js';
import { observe } from '../observations.js';
import type { SchedulerOptions } from '../options.js';

/*
 * Leader election for the planner, the dispatcher and the conductor. Each of them runs on every node, and only the
 * elected instance acts. A new leader rebuilds its state from the store. Every transaction of a leader checks that it
 * is still the leader, so a leader that has been deposed without noticing cannot change anything.
 */

/** One actor's term as the leader, from its election until it steps down. Unrelated to Raft terms. */
export interface Leadership {
  /** The fencing token. Every later leader has a higher token. */
  readonly token: number;
  /** A transaction condition that holds only while this term lasts. */
  readonly guard: Compare;
}

interface Candidate {
  readonly options: SchedulerOptions;
  readonly store: StoreClient;
  leadership: Leadership | null;
  /** The token of the last term from which this actor resigned. */
  resignedToken?: number;
}

type ElectionContext = StoreContext & Pick<Context<{ readonly type: 'campaign-now' }>, 'setTimer' | 'hasTimer'>;
type Answer<Type> = Extract<CoordinatorAnswer, { type: Type }>;

/** The parts of an election that differ between actors. */
interface Role<State extends Candidate, C> {
  /** The election's key in the store. */
  readonly key: string;
  /** Names the events at the start and at the end of a leadership term. */
  readonly name: 'planner' | 'dispatcher' | 'conductor';
  /** When the actor stops being the leader, these watch caches are closed and these timers are cancelled. */
  readonly mirrors: readonly string[];
  readonly timers: readonly string[];
  /** Sets `state.leadership` and starts the leader's work. */
  readonly onElected: (context: C, state: State, leadership: Leadership) => void;
  /** Cleans up the rest of the term's state. `state.leadership` is already null. */
  readonly onStepDown: (context: C, state: State, ended: NonNullable<State['leadership']>) => void;
}

export interface Election<State, C> {
  /** Message handlers to spread into the actor's `on`. */
  readonly handlers: {
    readonly elected: (context: C, state: State, message: Answer<'elected'>) => void;
    readonly deposed: (context: C, state: State, message: Answer<'deposed'>) => void;
    readonly 'campaign-now': (context: C, state: State) => void;
  };
  /** Starts campaigning, unless the actor is already the leader or a candidate. */
  readonly join: (context: C, state: State) => void;
  /** Steps down, so that the next leader does not have to wait for the lease to expire. */
  readonly resign: (context: C, state: State) => void;
  /** Steps down and campaigns again, immediately or after `delayMs`. */
  readonly rejoin: (context: C, state: State, delayMs?: number) => void;
}

export function leaderElection<State extends Candidate, C extends ElectionContext>(
  role: Role<State, C>,
): Election<State, C> {
  /** Repeats until the actor is elected, because a campaign request can be lost. */
  function campaign(context: C, state: State): void {
    if (state.leadership !== null) return;
    sendToCoordinator(context, { type: 'campaign', election: role.key, candidate: context.node });
    context.setTimer('campaign', state.options.campaignEveryMs, { type: 'campaign-now' });
  }

  /** Ends the leadership term. Late store responses and watch events are ignored, even after a re-election. */
  function stepDown(context: C, state: State): void {
    const ended = state.leadership;
    if (ended === null) return;
    observe(context, { type: `${role.name}-inactive`, token: ended.token });
    state.leadership = null;
    forgetRequests(context, state.store);
    for (const mirror of role.mirrors) closeMirror(context, state.store, mirror);
    for (const timer of role.timers) context.cancelTimer(timer);
    role.onStepDown(context, state, ended);
    assert(state.store.pending.size === 0, 'an actor that has stepped down has no store request in flight');
  }

  function resign(context: C, state: State): void {
    if (state.leadership === null) return;
    state.resignedToken = state.leadership.token;
    sendToCoordinator(context, { type: 'resign', election: role.key, token: state.leadership.token });
    stepDown(context, state);
  }

  return {
    handlers: {
      elected(context, state, { election, token, guard }) {
        if (election !== role.key || state.leadership?.token === token) return;
        // The resignation was lost. The term must still end, because the actor has forgotten its requests in flight.
        if (token === state.resignedToken) return sendToCoordinator(context, { type: 'resign', election, token });
        stepDown(context, state);
        context.cancelTimer('campaign');
        observe(context, { type: `${role.name}-active`, token });
        role.onElected(context, state, { token, guard });
        assert(state.leadership?.token === token, 'an elected actor records its leadership');
      },
      deposed(context, state, { election, token }) {
        if (election !== role.key || state.leadership === null || state.leadership.token > token) return;
        stepDown(context, state);
        campaign(context, state);
      },
      'campaign-now': campaign,
    },
    join(context, state) {
      if (!context.hasTimer('campaign')) campaign(context, state);
    },
    resign,
    rejoin(context, state, delayMs) {
      resign(context, state);
      if (delayMs === undefined) campaign(context, state);
      else context.setTimer('campaign', delayMs, { type: 'campaign-now' });
    },
  };
}
