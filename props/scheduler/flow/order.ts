import { submittedExecutionId } from '../../../scheduler/index.js';
import { namespaceOf } from '../../../scheduler/model/index.js';
import type { Monitor } from '../../../sim/properties/property.js';
import type { Setup } from '../../../sim/setup.js';
import { withExemptions } from '../../exemptions.js';
import { watching } from '../../watching.js';
import {
  arrivesBefore,
  isStoredBefore,
  noteSubmission,
  SUBMISSION_EVENTS,
  submissionsWhere,
  type Submitted,
} from './submission-times.js';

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
  const idOf = ({ task, submissionId }: Submitted): string => submittedExecutionId(task.id, submissionId);
  const spans = new Map<string, Span>(
    [...submissions.values()].map((one) => [idOf(one), { startedAt: Infinity, lastAt: 0 }]),
  );
  const members = new Set(setup.nodes.filter(({ role }) => role === 'server').map(({ id }) => id));
  let lastCrashUs = -Infinity;
  return withExemptions((excuses) => ({
    ...watching(['execution-changed', 'node-crashed', 'node-halted', ...SUBMISSION_EVENTS], (fact, record) => {
      const isCrash = fact.type === 'node-crashed' || fact.type === 'node-halted';
      if (isCrash && members.has(record.node)) lastCrashUs = record.atUs;
      if (fact.type !== 'execution-changed') return noteSubmission(submissions, record);
      const span = spans.get(fact.executionId);
      if (span === undefined) return undefined;
      if (fact.state === 'RUNNING') span.startedAt = Math.min(span.startedAt, fact.revision);
      span.lastAt = Math.max(span.lastAt, fact.revision);
      return undefined;
    }),
    end() {
      for (const first of submissions.values()) {
        for (const second of submissions.values()) {
          if (first === second || keyOf(first) !== keyOf(second)) continue;
          const [earlier, later] = [spans.get(idOf(first))!, spans.get(idOf(second))!];
          const arrivedFirst =
            arrivesBefore(first, second) && !excuses('resent submission', mayBeStoredElsewhere(second, lastCrashUs));
          const isFirst = arrivedFirst || isStoredBefore(first, second) || earlier.startedAt <= later.startedAt;
          if (!isFirst || earlier.lastAt < later.startedAt) continue;
          return (
            `${idOf(second)} started at revision ${later.startedAt}, but ${idOf(first)} comes before it under the ` +
            `order key ${first.task.orderKey} and was unfinished until revision ${earlier.lastAt}`
          );
        }
      }
      return undefined;
    },
  }));
}

/**
 * Whether another API actor may have stored an earlier copy of the request. A Raft leader with a stalled disk still
 * replicates its writes, but it reports the arrival only when the disk recovers, and never if it crashes first.
 */
function mayBeStoredElsewhere({ sends, isDuplicate, receivers, sentUs }: Submitted, lastCrashUs: number): boolean {
  return sends > 1 && isDuplicate === true && (receivers.size > 1 || lastCrashUs > sentUs);
}

function keyOf({ task }: Submitted): string {
  return `${namespaceOf(task.id)} ${task.orderKey}`;
}
