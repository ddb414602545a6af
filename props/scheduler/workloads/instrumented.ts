import type { ActorSpec, AnyActorDefinition } from '../../../runtime/actor/actor.js';
import type { Context } from '../../../runtime/actor/context.js';
import type { Observation } from '../../../runtime/actor/observation.js';
import { observeBeforeDurable } from '../../../runtime/actor/turn.js';
import type { Plain } from '../../../runtime/schema/data.js';
import type { WorkInput } from '../../../scheduler/index.js';
import { RUNNER_ACTOR, type AttemptResult } from '../../../scheduler/model/index.js';

type Handler = (context: Context, ...rest: unknown[]) => void;

/** Wraps an actor so that its handlers receive a context in which some properties are replaced. */
export function withContext(spec: ActorSpec, replace: (context: Context) => Partial<Context>): ActorSpec {
  const wrap =
    (handler: Handler): Handler =>
    (context, ...rest) => {
      const replaced = replace(context);
      // Methods are bound to the real context. With the proxy as `this`, each of their field accesses would be trapped.
      const get = (target: Context, name: keyof Context): unknown => {
        const value: unknown = replaced[name] ?? target[name];
        return typeof value === 'function' ? value.bind(target) : value;
      };
      handler(new Proxy(context, { get }), ...rest);
    };
  const wrapAll = (handlers: object): object =>
    Object.fromEntries(Object.entries(handlers).map(([name, handler]) => [name, wrap(handler as Handler)]));
  const { definition } = spec;
  const { start, on, signals = {} } = definition;
  const wrapped = { ...(start && { start: wrap(start) }), on: wrapAll(on), signals: wrapAll(signals) };
  return { ...spec, definition: { ...definition, ...wrapped } as AnyActorDefinition };
}

/** Observations of the calls between a worker and the executors. `nodeMs` is the node's monotonic clock. */
export type WorkObservation = { readonly workId: number; readonly nodeMs: number } & (
  | { readonly type: 'work-started'; readonly input: WorkInput }
  | { readonly type: 'work-cancelled' | 'work-aborted' }
  | { readonly type: 'work-finished'; readonly result: AttemptResult }
);

const WORKERS: readonly string[] = Object.freeze([RUNNER_ACTOR, 'worker']);

/**
 * Wraps the worker actors so that they emit an observation whenever they actually start, cancel or finish an attempt.
 * The observations are independent of what the workers write to the store.
 */
export function observingWork(specs: readonly ActorSpec[]): readonly ActorSpec[] {
  return specs.map((spec) =>
    WORKERS.includes(spec.name) ? withContext(observingResults(spec), observingCalls) : spec,
  );
}

/**
 * Simulated work waits for pending writes before it starts, and its cancellation must be observed after its start.
 * Scripted work, which has a negative id, starts immediately.
 */
function observeCall(context: Context, call: Observation & { readonly workId: number }): void {
  if (call.workId < 0) observeBeforeDurable(context, call);
  else context.observe(call);
}

function observingCalls(context: Context): Partial<Context> {
  return {
    startWork(kind, input, tag) {
      const workId = context.startWork(kind, input, tag);
      observeCall(context, { type: 'work-started', workId, nodeMs: context.nowMs(), input: input as Plain });
      return workId;
    },
    abortWork(workId) {
      // The abort must be observed before the result, which does not wait for the disk.
      observeBeforeDurable(context, { type: 'work-aborted', workId, nodeMs: context.nowMs() });
      context.abortWork(workId);
    },
    cancelWork(workId) {
      observeCall(context, { type: 'work-cancelled', workId, nodeMs: context.nowMs() });
      context.cancelWork(workId);
    },
  };
}

function observingResults(spec: ActorSpec): ActorSpec {
  const { definition } = spec;
  const signals: AnyActorDefinition['signals'] = {
    ...definition.signals,
    workDone(context, state, work, result) {
      observeBeforeDurable(context, { type: 'work-finished', workId: work.workId, nodeMs: context.nowMs(), result });
      definition.signals?.workDone?.(context, state, work, result);
    },
  };
  return { ...spec, definition: { ...definition, signals } };
}
