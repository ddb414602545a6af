import type { Random } from '../../../runtime/ports.js';
import type { SchedulerRequest } from '../../../scheduler/index.js';
import { taskIdOf } from '../../../scheduler/model/index.js';
import type { Lookout, Monitor } from '../../../sim/properties/property.js';
import type { Setup, WorkItem } from '../../../sim/setup.js';
import { collecting, watching } from '../../watching.js';
import { operation } from '../workloads/operator.js';

/** Requests may fail or arrive late, so the resume request is repeated until well after the faults have ended. */
const RESUME_EVERY_MS = 2_500;
const RESUME_AFTER_FAULTS_MS = 6_000;

/** An operator pauses this task once, and resumes it some seconds later. */
export function drawPause(random: Random, name: string, faultMs: number): readonly WorkItem[] {
  const request = (atMs: number, change: 'pause' | 'resume'): WorkItem =>
    operation(atMs, random.between(1, 3), { type: 'change-task', name, change });
  const pauseMs = random.between(3_000, faultMs / 2);
  const items = [request(pauseMs, 'pause')];
  const firstMs = pauseMs + random.between(3_000, faultMs / 2);
  for (let atMs = firstMs; atMs < faultMs + RESUME_AFTER_FAULTS_MS; atMs += RESUME_EVERY_MS) {
    items.push(request(atMs, 'resume'));
  }
  return items;
}

/** Returns the simulated time of the operator's first request to resume a task. */
function firstResumeMs({ workload }: Setup, name: string): number {
  const resumes = ({ message }: WorkItem): boolean => {
    const request = message['request'] as SchedulerRequest | undefined;
    return request?.type === 'change-task' && request.name === name && request.change === 'resume';
  };
  return workload.find(resumes)?.atMs ?? Infinity;
}

/**
 * A paused task gets no new attempts. The check starts at the revision that stores the pause, and ends at the first
 * request to resume.
 */
export function pausedTasksDoNotStart(setup: Setup): Monitor {
  const pausedAt = new Map<string, number>();
  const starts: { readonly executionId: string; readonly revision: number; readonly seenMs: number }[] = [];
  return {
    ...collecting(['task-paused', 'execution-changed'], (fact, { atUs }) => {
      if (fact.type !== 'execution-changed') {
        pausedAt.set(fact.name, Math.min(fact.revision, pausedAt.get(fact.name) ?? Infinity));
      } else if (fact.state === 'RUNNING') {
        starts.push({ executionId: fact.executionId, revision: fact.revision, seenMs: atUs / 1000 });
      }
    }),
    end() {
      for (const [name, pauseRevision] of pausedAt) {
        const untilMs = firstResumeMs(setup, name);
        const start = starts.find(
          ({ executionId, revision, seenMs }) =>
            taskIdOf(executionId) === name && revision > pauseRevision && seenMs < untilMs,
        );
        if (start === undefined) continue;
        return `${start.executionId} was assigned at revision ${start.revision}, but ${name} was paused at ${pauseRevision}`;
      }
      return undefined;
    },
  };
}

export function taskResumed(): Lookout {
  return watching(['task-resumed'], () => true);
}
