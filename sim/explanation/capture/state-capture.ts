import type { AnyAddress } from '../../../runtime/actor/address.js';
import type { StepAddress } from '../../../runtime/actor/envelope.js';
import { copyState } from '../../properties/copy-state.js';
import type { Scenario } from '../../scenario.js';
import type { Effect } from '../../world/host/effects.js';
import type { RunHooks } from '../../world/run-hooks.js';
import type { StateAt, Turn } from './turn.js';
import { watchedPrograms, type AnyContext, type Handled, type TurnWatcher } from './watched-programs.js';

export type Place = Pick<Turn, 'node' | 'step' | 'atUs' | 'actor'>;

const WRITES = Object.freeze(['put', 'delete', 'append', 'truncate', 'compact', 'snapshot']);

/** Follows the actor turns of a run, and records the actors' states at chosen steps. It keeps nothing of other turns. */
export class StateCapture implements TurnWatcher {
  /** The actor's state before and after each step in `stepsOfInterest`. */
  readonly states = new Map<StepAddress, StateAt>();
  /** Each actor's most recent state. The states are not copies, so read them only after the run has ended. */
  readonly lastStates = new Map<AnyAddress, unknown>();
  /** The latest step of the run. */
  protected place: Place | undefined;

  constructor(private readonly stepsOfInterest: ReadonlySet<StepAddress> = new Set()) {}

  /** The hooks to pass to the run. */
  hooks({ programs }: Scenario): Pick<RunHooks, 'effects' | 'programsOf'> {
    const watched = watchedPrograms(programs, this);
    return { effects: (effect) => this.hear(effect), programsOf: () => watched };
  }

  startTurn(context: AnyContext, state: unknown, _handled: Handled): void {
    const { place } = this;
    if (place === undefined) return;
    this.lastStates.set(context.self, state);
    if (!this.stepsOfInterest.has(place.step)) return;
    const before = copyState(state, place.node, place.actor);
    this.states.set(place.step, { actor: place.actor, before, after: undefined });
  }

  end(_context: AnyContext, state: unknown): void {
    const { place } = this;
    const kept = place && this.states.get(place.step);
    if (place !== undefined && kept !== undefined) kept.after = copyState(state, place.node, place.actor);
  }

  methods(_context: AnyContext): Partial<AnyContext> {
    return {};
  }

  private hear({ kind, node, step, atUs, subject }: Effect): void {
    if (kind === 'turn')
      this.place = { node, step: `${node}:${step}`, atUs, actor: subject.slice(0, subject.indexOf(': ')) };
  }
}

/** Wraps an actor's storage, so that `wrote` is called after each write. */
export function watchedStorage(
  { storage }: AnyContext,
  wrote: (method: string, args: readonly unknown[]) => void,
): AnyContext['storage'] {
  return new Proxy(storage, {
    get:
      (_, method: string) =>
      (...args: unknown[]): unknown => {
        const response: unknown = Reflect.apply(Reflect.get(storage, method), storage, args);
        if (WRITES.includes(method)) wrote(method, args);
        return response;
      },
  });
}
