import type { Monitor } from '../../../sim/properties/property.js';
import type { Setup } from '../../../sim/setup.js';
import { watching } from '../../watching.js';
import { noteSubmission, precedes, SUBMISSION_EVENTS, submissionsWhere } from './submission-times.js';

/**
 * Checks that a debounced run gets the last input that was accepted for it. The input of each submission must be its
 * id.
 */
export function lastInputRuns(setup: Setup): Monitor {
  const submissions = submissionsWhere(setup, ({ debounceMs }) => debounceMs !== undefined);
  const inputs = new Map<string, string>();
  return {
    ...watching(['work-started', ...SUBMISSION_EVENTS], (fact, record) => {
      if (fact.type !== 'work-started') return noteSubmission(submissions, record);
      const { executionId, executor } = fact.input;
      const input = executor.kind === 'function' ? executor.input : null;
      if (typeof input !== 'string' || !submissions.has(input)) return undefined;
      const first = inputs.get(executionId) ?? input;
      inputs.set(executionId, first);
      return first === input ? undefined : `${executionId} started with the input ${first}, and later with ${input}`;
    }),
    end() {
      for (const submission of submissions.values()) {
        const { submissionId, executionId } = submission;
        const ran = submissions.get(inputs.get(executionId) ?? '');
        if (ran !== undefined && precedes(ran, submission))
          return `${executionId} ran with the input of ${ran.submissionId}, but ${submissionId} was accepted for it later`;
      }
      return undefined;
    },
  };
}

/** Checks that no submission postpones a debounced run beyond its maximum wait. */
export function maxWaitKept(setup: Setup): Monitor {
  const submissions = submissionsWhere(setup, ({ debounceMaxWaitMs }) => debounceMaxWaitMs !== undefined);
  const tasks = new Map([...submissions.values()].map(({ task }) => [task.id, task]));
  const firstSeen = new Map<string, { readonly revision: number; readonly notBeforeMs: number }>();
  return watching(['execution-changed'], (fact) => {
    const { executionId, taskId, version, state, revision, notBeforeMs } = fact;
    const task = tasks.get(taskId);
    if (task === undefined || state !== 'PENDING' || version > 1) return undefined;
    const first = firstSeen.get(executionId) ?? fact;
    firstSeen.set(executionId, revision < first.revision ? fact : first);
    // If the run's creation was not observed, `first` is a later state. That only makes the check more lenient.
    const waitMs = notBeforeMs - first.notBeforeMs + task.debounceMs!;
    if (revision < first.revision || waitMs <= task.debounceMaxWaitMs!) return undefined;
    return `${executionId} is due ${waitMs} ms after its first submission; the maximum is ${task.debounceMaxWaitMs} ms`;
  });
}
