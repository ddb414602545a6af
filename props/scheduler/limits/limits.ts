import type { Monitor } from '../../../sim/properties/property.js';
import type { Setup } from '../../../sim/setup.js';
import { isTerminal, type ExecutionChanged } from '../../../scheduler/index.js';
import { rootRunIdOf } from '../../../scheduler/model/index.js';
import { collecting, firstViolation, watching } from '../../watching.js';
import { findTooMany, type Span } from './spans.js';
import { tasksOf } from '../workloads/workload.js';
import { isStep } from '../workflows/workflows.js';
import { Histories } from '../histories.js';

/**
 * Checks that assigned runs never exceed their concurrency limit, at any store revision. An attempt may keep running
 * after its run is reclaimed from the worker. Such an attempt is not counted, because no other node can know about it.
 */
export function limitsKept(setup: Setup): Monitor {
  const tasks = tasksOf(setup);
  const histories = new Histories<ExecutionChanged>();
  return {
    ...collecting(['execution-changed'], (fact) => {
      const task = tasks.get(rootRunIdOf(fact.taskId));
      // A workflow's limit applies to its steps. The workflow run itself does not count.
      const isRun = task?.executor.kind === 'workflow' && !isStep(fact.executionId);
      if (task?.limit !== undefined && !isRun) histories.add(fact.executionId, fact);
    }),
    end() {
      const spans = new Map<string, Span[]>();
      const most = new Map<string, number>();
      for (const facts of histories.all()) {
        const limit = tasks.get(rootRunIdOf(facts[0]?.taskId ?? ''))?.limit;
        if (limit === undefined) continue;
        most.set(limit.key, limit.atOnce ?? Infinity);
        spans.set(limit.key, [...(spans.get(limit.key) ?? []), ...spansOf(facts)]);
      }
      return firstViolation(spans, ([key, ofKey]) => {
        const tooMany = findTooMany(ofKey, most.get(key) ?? 0);
        return tooMany && `limit ${key}: ${tooMany}`;
      });
    },
  };
}

/** A cluster that cannot enforce limits rejects tasks that have one. */
export function limitsRefused(setup: Setup): Monitor {
  const tasks = tasksOf(setup);
  return watching(['task-accepted'], ({ taskId }, { node }) =>
    tasks.get(taskId)?.limit === undefined ? undefined : `${node} accepted ${taskId}, whose limit cannot be enforced`,
  );
}

export function spansOf(facts: readonly ExecutionChanged[]): readonly Span[] {
  return facts.flatMap((fact, index) => {
    if (fact.state !== 'RUNNING') return [];
    const next = facts[index + 1];
    const { executionId, revision: from } = fact;
    if (next === undefined) return [{ executionId, from, to: Infinity }];
    // Normally the next observed state is the end of this attempt. If states were missed in between, the end is
    // unknown, so assume the shortest possible span of one revision.
    return [{ executionId, from, to: isItsEnd(next, fact) ? next.revision : from + 1 }];
  });
}

function isItsEnd(next: ExecutionChanged, { attempt }: ExecutionChanged): boolean {
  const wasWaiting = next.state === 'CANCELLED' && next.outcome !== 'cancelled';
  return next.attempt === attempt && (next.state === 'PENDING' || isTerminal(next.state)) && !wasWaiting;
}
