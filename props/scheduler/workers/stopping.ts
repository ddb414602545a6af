import { isUndoId, rootRunIdOf, taskIdOf } from '../../../scheduler/model/index.js';
import type { Monitor, Properties } from '../../../sim/properties/property.js';
import { watching } from '../../watching.js';
import { QUERY_TASK, SAGA_TASK, STUBBORN_MS, STUCK_TASK } from '../workloads/tasks/stubborn-tasks.js';
import { withExemptions } from '../../exemptions.js';

interface Start {
  readonly executionId: string;
  /**
   * Attempts in the same group must not overlap. They either share a concurrency limit of one, or belong to a step and
   * its compensation.
   */
  readonly group: string;
  readonly atUs: number;
}

/**
 * An attempt may ignore a timeout or cancellation and keep running. Until it really stops, it must count towards its
 * concurrency limit, and its compensation must not start. An attempt is exempt if its worker lost the lease, because
 * the scheduler cannot wait for it then.
 */
function stoppingWorkIsAwaited(): Monitor {
  const starts = new Map<number, Start>();
  const kept = new Set<number>();
  // A worker also releases the hold of an attempt that had lost its lease before the run was cancelled.
  const lost = new Set<number>();
  return withExemptions((excuses) => ({
    ...watching(['attempt-started', 'attempt-preempted', 'attempt-reported', 'hold-released'], (fact, { atUs }) => {
      const { executionId, token } = fact;
      const isSaga = executionId.startsWith(SAGA_TASK);
      if (!isSaga && taskIdOf(executionId) !== QUERY_TASK) return undefined;
      if (fact.type === 'attempt-started')
        starts.set(token, { executionId, atUs, group: isSaga ? rootRunIdOf(executionId) : QUERY_TASK });
      else if (fact.type === 'attempt-preempted') {
        if (fact.isLeaseLost === true) lost.add(token);
      } else if (fact.type === 'hold-released' ? !lost.has(token) : fact.outcome !== 'lost') kept.add(token);
      return undefined;
    }),
    end() {
      const counted = [...starts].flatMap(([token, start]) => (excuses('lost lease', !kept.has(token)) ? [] : start));
      for (const first of counted.filter(({ executionId }) => !isUndoId(executionId))) {
        const overlaps = ({ group, atUs }: Start): boolean =>
          group === first.group && atUs >= first.atUs && atUs < first.atUs + 1000 * STUBBORN_MS;
        const second = counted.find((other) => other !== first && overlaps(other));
        if (second !== undefined) return `${second.executionId} started while ${first.executionId} was still running`;
      }
      return undefined;
    },
  }));
}

/**
 * A run whose attempt never stops fails without a retry. Such runs share a limit of one, so they all end, as every
 * run must, only if each frees that limit.
 */
function stuckWorkIsNotRetried(): Monitor {
  return watching(['attempt-reported'], ({ executionId, outcome, state }) =>
    taskIdOf(executionId) === STUCK_TASK && outcome === 'timed-out' && state !== 'FAILED'
      ? `${executionId} is retried although its attempt is still running`
      : undefined,
  );
}

export function withStoppingProperties(properties: Properties): Properties {
  return {
    ...properties,
    always: {
      ...properties.always,
      'stopping-work-is-awaited': stoppingWorkIsAwaited,
      'stuck-work-is-not-retried': stuckWorkIsNotRetried,
    },
    sometimes: {
      'hold-released': () => watching(['hold-released'], () => true),
      'attempt-snoozed': () => watching(['attempt-snoozed'], () => true),
    },
  };
}
