import { hasReusableKey } from '../../model/task.js';
import type { CreateContinuation } from '../continuations.js';
import type { ApiContext, ApiState } from '../state.js';
import { createQueued, createWithSlotIfFree } from './create.js';
import { debounce } from './debounce.js';
import { createFromRow } from './outbox.js';
import { createUnlessKeyIsHeld } from './reusable-keys.js';

/*
 * The stages of a submission, in their order. A submission skips the stages that do not apply to it. It can wait in any
 * of them, so each stage calls the next one when it is done.
 *
 * 1. Add the handler's options, validate, derive id.                submissions.ts: `submit`
 *    A schedule leaves here, for ../schedules/register.ts.
 * 2. Wait for room in the store, or refuse.                         capacity.ts: `createIfRoom`
 * 3. At most one of these, which `routeSubmission` below chooses:
 *    - Add the marker of an outbox row.                             outbox.ts: `createFromRow`
 *    - Replace the waiting run that has the same debounce key.      debounce.ts: `debounce`
 *    - Take an expiring dedupe key, or join the run that holds it.  reusable-keys.ts: `createUnlessKeyIsHeld`
 *    - Reserve a worker's slot. With a slot, skip to stage 6.       create.ts: `createWithSlotIfFree`
 * 4. Wait behind earlier submissions with the same order key.       order-lines.ts: `joinLine`
 * 5. Check the quota of the namespace.                              admission.ts: `queueForAdmission`
 * 6. Write the run, in one transaction with the writes of stage 3.  create.ts: `createQueued`, `createAssigned`
 * 7. Respond. After a conflict, go back to stage 3 or 4.            submissions.ts: `submissionSettled`
 */

/** Stage 3. A manual run, such as a retry, brings its own conditions and skips it. */
export function routeSubmission(context: ApiContext, state: ApiState, submission: CreateContinuation): void {
  const { task, createdMs, notBeforeMs } = submission.execution;
  if (submission.manual) createQueued(context, state, submission, submission.manual);
  else if (submission.row) createFromRow(context, state, submission, submission.row);
  else if (task.debounceMs !== undefined) debounce(context, state, submission);
  else if (hasReusableKey(task)) createUnlessKeyIsHeld(context, state, submission);
  else if (notBeforeMs === createdMs) createWithSlotIfFree(context, state, submission);
  else createQueued(context, state, submission);
}
