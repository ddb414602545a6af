import type { CoordinatorAnswer } from '../../../protocols/coordinator/index.js';
import type { ActorSpec } from '../../../runtime/actor/actor.js';
import type { Context } from '../../../runtime/actor/context.js';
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
    if (spec.name === SCHEDULER_ACTOR) return observing(spec, 'submit', arrivalOf);
    return spec.name === 'auditor' ? observing(spec, 'watch-events', writesIn) : spec;
  });
}

function arrivalOf({ submissionId }: { readonly submissionId: string }): readonly SubmissionObservation[] {
  return [{ type: 'submission-arrived', submissionId }];
}

function writesIn({ events }: Extract<CoordinatorAnswer, { type: 'watch-events' }>): readonly SubmissionObservation[] {
  return events.flatMap(({ kind, entry: { key, version, modRevision } }) =>
    kind === 'put' && version === 1 && (key.startsWith(KEYS.openExecutions) || key.startsWith(KEYS.expiringKeys))
      ? { type: 'submission-stored', ownId: lastPartOf(key), revision: modRevision }
      : [],
  );
}

function observing(
  spec: ActorSpec,
  type: string,
  read: (message: never) => readonly SubmissionObservation[],
): ActorSpec {
  const { definition } = spec;
  const handler = (context: Context, state: unknown, message: never): void => {
    for (const observation of read(message)) context.observe(observation);
    definition.on[type]!(context, state, message);
  };
  return { ...spec, definition: { ...definition, on: { ...definition.on, [type]: handler } } } as ActorSpec;
}
