import type { ObservedRecord } from '../../runtime/actor/observation.js';
import type { SchedulerObservation } from '../../scheduler/index.js';
import type { Log } from './log.js';
import type { StoreObservation } from '../../runtime/observations/lease.js';
import type { RaftObservation } from '../../protocols/raft/index.js';

const REMEDIES = Object.freeze({
  'executor-missing': 'runs wait until a node allows this under "executors" in its configuration',
  'handler-missing': 'runs wait until a process registers this function; check its spelling, or cancel the runs',
  'worker-unreachable':
    'this worker reaches the store but does not respond to this node; check the connection between the two',
  'signals-unread':
    'the run ended before it waited for these signals; unless its undoSignal has reversed them, handle them by hand or retry the run',
  'schedule-not-understood': 'use the same Node version as the other members; until then, they plan this schedule',
});

/** Logs the scheduler events that an operator should see. */
export function logObservation(log: Log, record: ObservedRecord): void {
  const event = record.observation as SchedulerObservation;
  switch (event.type) {
    case 'task-paused':
    case 'task-resumed':
      return log('info', event.type, { task: event.name });
    case 'executor-missing':
      return log('warn', event.type, { executor: event.name, remedy: REMEDIES[event.type] });
    case 'handler-missing':
      return log('warn', event.type, { function: event.name, remedy: REMEDIES[event.type] });
    case 'worker-unreachable':
      return log('warn', event.type, { worker: event.worker, remedy: REMEDIES[event.type] });
    case 'schedule-not-understood':
      return log('warn', event.type, { task: event.taskId, reason: event.reason, remedy: REMEDIES[event.type] });
    case 'signals-unread':
      return log('warn', event.type, {
        execution: event.executionId,
        signals: event.names.join(', '),
        remedy: REMEDIES[event.type],
      });
    case 'breaker-opened':
    case 'breaker-closed':
      return log(event.type === 'breaker-opened' ? 'warn' : 'info', event.type, { limit: event.limitKey });
    case 'version-resumed':
      return log('info', event.type, { rollout: event.rollout, version: event.version });
    case 'version-rolled-back':
      return log('warn', event.type, { rollout: event.rollout, version: event.version, reason: event.reason });
    default:
  }
}

type ObservationType = (RaftObservation | StoreObservation | SchedulerObservation)['type'];

/** Events that occur for every task or write. They are journaled only if `journal` or `recording` is configured. */
export const ROUTINE_OBSERVATIONS: ReadonlySet<string> = new Set<ObservationType>([
  'raft-appended',
  'raft-committed',
  'raft-applied',
  'txn-applied',
  'revision-made',
  'task-accepted',
  'version-started',
  'version-counted',
  'executions-assigned',
  'shard-routed',
  'attempt-claimed',
  'attempt-started',
  'progress-stored',
  'attempt-reported',
]);
