import { isTerminal, type SchedulerRequest } from '../../../scheduler/index.js';
import { ofEachResponse, type Operation } from './operation-log.js';
import { clockErrorMs, stateBefore } from '../run-log.js';
import { firstViolation } from '../../watching.js';

type Submission = Extract<SchedulerRequest, { type: 'submit' }>;

/** True if the submission is sent more than once. A resend gets the same response as the original. */
function isRepeated({ task, submissionId }: Submission, operations: readonly Operation[]): boolean {
  const isSame = ({ request }: Operation): boolean =>
    request.type === 'submit' && request.task.id === task.id && request.submissionId === submissionId;
  return operations.filter(isSame).length > 1;
}

/**
 * A dedupe key with a TTL deduplicates submissions for exactly that TTL, counted from the submission that acquired the
 * key.
 */
export const keysLastTheirTime = ofEachResponse('submit', (operation, { runs, operations }) => {
  const {
    request,
    answers: [answer],
    askedMs,
    answeredMs,
  } = operation;
  const { id, dedupeForMs } = request.task;
  if (dedupeForMs === undefined || answer?.type !== 'accepted') return undefined;
  return firstViolation(operations, (other) => {
    const [first] = other.answers;
    if (other === operation || first?.type !== 'accepted' || first.taskId !== id || first.isDuplicate) return undefined;
    const isHeld =
      other.askedMs <= askedMs &&
      Math.max(answeredMs, other.answeredMs) + clockErrorMs(runs) < other.askedMs + dedupeForMs;
    if (!answer.isDuplicate) return isHeld ? `acquired the key while ${first.executionId} still held it` : undefined;
    const hasExpired =
      first.executionId === answer.executionId && askedMs - clockErrorMs(runs) > other.answeredMs + dedupeForMs;
    return hasExpired && !isRepeated(request, operations)
      ? `was a duplicate of ${first.executionId}, whose key had expired`
      : undefined;
  });
});

/** A `dedupeWhileOpen` key allows one unfinished run at a time, and is released when that run ends. */
export const keysLastWhileOpen = ofEachResponse(
  'submit',
  ({ request, answers: [answer], askedMs }, { runs, operations }) => {
    if (request.task.dedupeWhileOpen !== true || answer?.type !== 'accepted') return undefined;
    const run = runs.get(answer.executionId);
    if (!answer.isDuplicate) {
      const createdAt = run?.states[0]?.revision ?? 0;
      const rival = runs.all().find(({ states: [first], states }) => {
        const last = states.at(-1);
        return (
          first?.taskId === request.task.id &&
          first.revision < createdAt &&
          isTerminal(last!.state) &&
          last!.revision > createdAt
        );
      });
      // `createdAt` is the true creation revision only if the first observed state is the record's first write
      // (`version` 1). Otherwise skip the check.
      return run?.states[0]?.version === 1 ? rival && `created a run while ${rival.executionId} was open` : undefined;
    }
    const known = stateBefore(run, askedMs);
    return !isRepeated(request, operations) && known !== undefined && isTerminal(known.state)
      ? `was a duplicate of ${answer.executionId}, which had ended`
      : undefined;
  },
);
