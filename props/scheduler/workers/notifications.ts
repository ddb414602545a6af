import { notificationTaskId } from '../../../scheduler/model/index.js';
import type { Monitor, Properties } from '../../../sim/properties/property.js';
import type { Setup } from '../../../sim/setup.js';
import { collecting, watching } from '../../watching.js';
import { tasksOf } from '../workloads/workload.js';

/** A task with `onFailure` has exactly as many notifications as failed runs. */
function failuresNotifiedOnce(setup: Setup): Monitor {
  const tallies = [...tasksOf(setup).values()]
    .filter(({ onFailure }) => onFailure !== undefined)
    .map(({ id }) => ({ id, failed: new Set<string>(), notifications: new Set<string>() }));
  return {
    ...collecting(['execution-changed'], ({ taskId, executionId, state }) => {
      for (const { id, failed, notifications } of tallies) {
        if (taskId === id && state === 'FAILED') failed.add(executionId);
        if (taskId === notificationTaskId(id)) notifications.add(executionId);
      }
    }),
    end() {
      const wrong = tallies.find(({ failed, notifications }) => failed.size !== notifications.size);
      return wrong && `${wrong.id} has ${wrong.failed.size} failed runs, but ${wrong.notifications.size} notifications`;
    },
  };
}

export function withNotificationProperties(properties: Properties): Properties {
  const failedAs = (wanted: string) => () =>
    watching(['execution-changed'], ({ state, outcome }) => state === 'FAILED' && outcome === wanted);
  return {
    ...properties,
    always: { ...properties.always, 'failures-notified-once': failuresNotifiedOnce },
    sometimes: { 'failed-with-lost-worker': failedAs('lost'), 'failed-with-timeout': failedAs('timed-out') },
  };
}
