import type { CoordinatorAnswer } from '../../../protocols/coordinator/index.js';
import type { ActorSpec } from '../../../runtime/actor/actor.js';
import type { Context } from '../../../runtime/actor/context.js';
import { observeBeforeDurable } from '../../../runtime/actor/turn.js';
import { SCHEDULER_ACTOR } from '../../../scheduler/index.js';
import { KEYS, lastPartOf } from '../../../scheduler/store/index.js';

export type SubmissionObservation =
  /** An API actor has received the submission. */
  | { readonly type: 'submission-arrived'; readonly submissionId: string }
  /** The store has created the run `ownId`, or the record that makes its submission a duplicate. */
  | { readonly type: 'submission-stored'; readonly ownId: string; readonly revision: number };

/** Makes a member report the order in which submissions arrive, and in which they are stored. */
export function observingSubmissions(specs: readonly ActorSpec[]): readonly ActorSpec[] {
  return specs.map((spec) => {
    if (spec.name === SCHEDULER_ACTOR) return observing(spec, 'submit', observeArrival);
    return spec.name === 'auditor' ? observing(spec, 'watch-events', observeWrites) : spec;
  });
}

function observeArrival(context: Context, { submissionId }: { readonly submissionId: string }): void {
  observeBeforeDurable(context, { type: 'submission-arrived', submissionId } satisfies SubmissionObservation);
}

function observeWrites(context: Context, { events }: Extract<CoordinatorAnswer, { type: 'watch-events' }>): void {
  for (const { kind, entry } of events) {
    const { key, version, modRevision: revision } = entry;
    if (kind === 'put' && version === 1 && (key.startsWith(KEYS.openRuns) || key.startsWith(KEYS.expiringKeys)))
      context.observe({ type: 'submission-stored', ownId: lastPartOf(key), revision } satisfies SubmissionObservation);
  }
}

function observing(spec: ActorSpec, type: string, observe: (context: Context, message: never) => void): ActorSpec {
  const { definition } = spec;
  const handler = (context: Context, state: unknown, message: never): void => {
    observe(context, message);
    definition.on[type]!(context, state, message);
  };
  return { ...spec, definition: { ...definition, on: { ...definition.on, [type]: handler } } } as ActorSpec;
}
