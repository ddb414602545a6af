import type { AnyAddress } from '../../../runtime/actor/address.js';
import type { StepAddress } from '../../../runtime/actor/envelope.js';
import { isCompound } from '../state/state-changes.js';
import { valueAt } from '../state/state-reads.js';
import type { AnyContext, Handled } from './watched-programs.js';
import { StateCapture, type Place } from './state-capture.js';

/** Asks which handler call last changed a given path in an actor's state. */
export interface OriginQuery {
  readonly actor: AnyAddress;
  readonly keys: readonly unknown[];
  /** The step that read the path, or '' if it was read at the end of the run. */
  readonly step: StepAddress;
  readonly weight: number;
}

const LEAST_WORTH = 0.5;

interface Followed extends OriginQuery {
  value: unknown;
  changes: number;
  lastChange: Place | undefined;
  /** When `step` ran. */
  readAtUs: number | undefined;
}

/**
 * Answers the question "which handler call last wrote this field?" by comparing the queried fields of actor state after
 * every handler call. Following messages back from a violation would miss such writes, because an actor can store a
 * value and only use it much later, when a timer fires.
 */
export class Origins extends StateCapture {
  private readonly all: readonly Followed[];
  private readonly open = new Map<AnyAddress, readonly Followed[]>();
  private isFirstStart = false;

  constructor(queries: readonly OriginQuery[]) {
    super();
    this.all = queries.map((request) => ({
      ...request,
      value: undefined,
      changes: 0,
      lastChange: undefined,
      readAtUs: undefined,
    }));
    for (const one of this.all) this.open.set(one.actor, [...(this.open.get(one.actor) ?? []), one]);
  }

  /**
   * The steps that last wrote the queried fields, most relevant first. A write ranks lower if its field changes all the
   * time, as a round counter does, or if the write happened long before the field was read.
   */
  get steps(): readonly StepAddress[] {
    const worths = new Map<StepAddress, number>();
    for (const { lastChange, changes, weight, readAtUs } of this.all) {
      if (lastChange === undefined) continue;
      const lateness = lastChange.atUs / (readAtUs ?? lastChange.atUs);
      const worth = weight * Math.sqrt(lateness / Math.sqrt(changes));
      if (worth > (worths.get(lastChange.step) ?? LEAST_WORTH)) worths.set(lastChange.step, worth);
    }
    return [...worths].sort(([, a], [, b]) => b - a).map(([step]) => step);
  }

  override startTurn(context: AnyContext, state: unknown, handled: Handled): void {
    const isFirst = !this.lastStates.has(context.self);
    super.startTurn(context, state, handled);
    const open = this.open.get(context.self);
    if (open === undefined) return;
    const type = handled.kind === 'message' ? handled.message.type : handled.kind;
    this.isFirstStart = type === 'start' && context.incarnation === 1;
    for (const one of open) {
      if (isFirst) one.value = signatureAt(state, one);
      if (one.step === this.place?.step) one.readAtUs = this.place.atUs;
    }
    this.open.set(
      context.self,
      open.filter(({ readAtUs }) => readAtUs === undefined),
    );
  }

  override end(context: AnyContext, state: unknown): void {
    for (const one of this.open.get(context.self) ?? []) {
      const value = signatureAt(state, one);
      if (Object.is(value, one.value)) continue;
      one.value = value;
      if (this.isFirstStart) continue;
      one.changes++;
      one.lastChange = this.place;
    }
    super.end(context, state);
  }
}

/**
 * Reduces a field of an actor's state to a primitive, so that `Object.is` can tell whether a handler changed the field.
 * An object or collection is reduced to `true`. For a query about the final state (`step` is ''), it is reduced to its
 * number of entries instead.
 */
function signatureAt(state: unknown, { keys, step }: Pick<OriginQuery, 'keys' | 'step'>): unknown {
  const value = valueAt(state, keys);
  if (step !== '') return isCompound(value) ? true : value;
  // The entry does not exist, so watch the collection that should contain it.
  if (value === undefined && keys.length > 1) return signatureAt(state, { keys: keys.slice(0, -1), step });
  return isCompound(value) ? `${sizeOf(value)} items` : value;
}

function sizeOf(value: object): number {
  if (Array.isArray(value)) return value.length;
  return value instanceof Map || value instanceof Set ? value.size : Object.keys(value).length;
}
