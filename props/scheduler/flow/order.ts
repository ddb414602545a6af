import { namespaceOf, submittedRunId } from '../../../scheduler/model/index.js';
import type { Monitor } from '../../../sim/properties/property.js';
import type { Setup } from '../../../sim/setup.js';
import {
  arrivesBefore,
  isStoredBefore,
  noteSubmission,
  SUBMISSION_EVENTS,
  submissionsWhere,
  type Submitted,
} from './submission-times.js';
import { collecting } from '../../watching.js';

/** The store revisions at which a run was first seen running, and last seen changing. */
interface Span {
  startedAt: number;
  lastAt: number;
}

/**
 * Checks that the runs of one order key never overlap, and start in the order of submission. A run lasts from its first
 * start until it ends, so the span includes the waits for retries, snoozes and lost workers.
 */
export function orderPerKey(setup: Setup): Monitor {
  const submissions = submissionsWhere(setup, ({ orderKey }) => orderKey !== undefined);
  const idOf = ({ task, submissionId }: Submitted): string => submittedRunId(task.id, submissionId);
  const spans = new Map<string, Span>(
    [...submissions.values()].map((one) => [idOf(one), { startedAt: Infinity, lastAt: 0 }]),
  );
  return {
    ...collecting(['execution-changed', ...SUBMISSION_EVENTS], (fact, record) => {
      if (fact.type !== 'execution-changed') return noteSubmission(submissions, record);
      const span = spans.get(fact.executionId);
      if (span === undefined) return undefined;
      if (fact.state === 'RUNNING') span.startedAt = Math.min(span.startedAt, fact.revision);
      span.lastAt = Math.max(span.lastAt, fact.revision);
    }),
    end() {
      for (const first of submissions.values()) {
        for (const second of submissions.values()) {
          if (first === second || keyOf(first) !== keyOf(second)) continue;
          const [earlier, later] = [spans.get(idOf(first))!, spans.get(idOf(second))!];
          const isFirst =
            arrivesBefore(first, second) || isStoredBefore(first, second) || earlier.startedAt <= later.startedAt;
          if (!isFirst || earlier.lastAt < later.startedAt) continue;
          return (
            `${idOf(second)} started at revision ${later.startedAt}, but ${idOf(first)} comes before it under the ` +
            `order key ${first.task.orderKey} and was unfinished until revision ${earlier.lastAt}`
          );
        }
      }
      return undefined;
    },
  };
}

function keyOf({ task }: Submitted): string {
  return `${namespaceOf(task.id)} ${task.orderKey}`;
}
