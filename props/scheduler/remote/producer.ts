import type { ActorSpec, AnyActorDefinition } from '../../../runtime/actor/actor.js';
import type { Context } from '../../../runtime/actor/context.js';

type SubmitterState = { readonly open: ReadonlyMap<string, unknown> };
type Handler = (context: Context, state: SubmitterState, ...rest: unknown[]) => void;

/** Makes a submitter keep its open submissions on disk, as an outbox does. It resends them after a crash. */
export function survivingCrashes(submitter: ActorSpec): ActorSpec {
  const saving =
    (handler: Handler): Handler =>
    (context, state, ...rest) => {
      handler(context, state, ...rest);
      context.save(state);
    };
  const start: Handler = (context, { open }) => {
    for (const submissionId of open.keys()) {
      const message = { type: 'try-again', submissionId };
      context.setTimer(`again/${submissionId}`, 0, message);
    }
  };
  const handlers = Object.entries(submitter.definition.on).map(([type, handler]) => [type, saving(handler as Handler)]);
  return {
    ...submitter,
    definition: { ...submitter.definition, start, on: Object.fromEntries(handlers) } as AnyActorDefinition,
  };
}
