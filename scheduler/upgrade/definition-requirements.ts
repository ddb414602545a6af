import { hasQuartzSyntax } from '../../runtime/cron/quartz.js';
import { t } from '../../runtime/schema/schema.js';
import { isRouted } from '../model/routing/route-class.js';
import { VERSION_11, VERSION_12 } from '../model/cluster-versions.js';
import { hasCommandOptions } from '../model/executors/command-options.js';
import { idleReasonOf, type TaskDefinition, type WorkExecutor } from '../model/task.js';
import { someExecutor } from '../model/workflow/sub-workflows.js';
import { hasInputTypes } from '../model/values/input-types.js';
import { versionForFields } from '../model/field-spec.js';
import { FIELDS } from '../model/fields.js';
import { fannedStepOf } from '../model/workflow/fan-out.js';
import { readServiceUrl } from '../model/executors/executor-fields.js';

/** The task definition format of the first release. That release treats a record with any other field as damaged. */
const firstReleaseType = t.object({
  id: t.string,
  description: t.string,
  schedule: t.variants({
    now: {},
    delay: { delayMs: t.int },
    cron: {
      expression: t.string,
      timeZone: t.string,
      misfire: t.oneOf('skip', 'run-once', 'run-all'),
      misfireGraceMs: t.int,
      overlap: t.oneOf('allow', 'skip'),
    },
  }),
  executor: t.variants({ function: { name: t.string, input: t.plain }, shell: { command: t.string } }),
  retry: t.object({
    maxAttempts: t.int,
    initialMs: t.int,
    maxMs: t.int,
    multiplier: t.int,
    jitterPercent: t.int,
  }),
  timeoutMs: t.int,
  leaseMs: t.int,
  dedupeKey: t.string,
  simulate: t.object({
    minDurationMs: t.int,
    maxDurationMs: t.int,
    exitCode: t.int,
    failFirst: t.int,
    effect: t.bool,
  }),
});

/** An interval with several units, such as `@every 1h30m`. */
const COMPOUND_INTERVAL = /@every\s+\d+[a-z]+\s*\d/;

function setsUpProcess(executor: WorkExecutor): boolean {
  return (executor.kind === 'shell' || executor.kind === 'script') && hasCommandOptions(executor);
}

/** The lowest cluster version at which every node can read this definition. */
export function neededVersion(task: TaskDefinition): number {
  const expression = task.schedule.kind === 'cron' ? task.schedule.expression : undefined;
  if (versionForFields(FIELDS.task, task) === VERSION_12 || hasInputTypes(task)) return VERSION_12;
  if ((task.fairnessKey ?? task.orderKey) !== undefined) return VERSION_12;
  if (task.onFailure !== undefined) return VERSION_12;
  if (task.durable !== undefined) return VERSION_12;
  if (someExecutor(task, setsUpProcess) || idleReasonOf(task.schedule) !== undefined) return VERSION_12;
  if (expression !== undefined && (hasQuartzSyntax(expression) || COMPOUND_INTERVAL.test(expression)))
    return VERSION_12;
  return isRouted(task) || firstReleaseType.check(task, '') !== undefined ? VERSION_11 : 1;
}

/**
 * Some fields need a dispatcher, which the gossip coordinator does not have. Returns the task's first such field, named
 * as in a definitions file.
 */
export function findFieldNeedingOrder(task: TaskDefinition): string | undefined {
  const fanned = fannedStepOf(task);
  if (fanned !== undefined) return fanned.shards === undefined ? 'broadcast' : 'shards';
  if (task.executor.kind === 'workflow') return 'steps';
  if (isRouted(task)) return task.route === undefined ? 'namespace' : 'route';
  if (task.durable === true) return 'durable';
  if (task.limit !== undefined) return 'limit';
  if (task.dedupeWhileOpen === true) return 'dedupeWhileOpen';
  if (task.fairnessKey !== undefined) return 'fairnessKey';
  if (task.orderKey !== undefined) return 'orderKey';
  if (task.debounceMs !== undefined) return 'debounce';
  if (task.priority !== undefined) return 'priority';
  if (task.rollout !== undefined) return 'rollout';
  if (task.attributes !== undefined) return 'attributes';
  if (task.dedupeForMs !== undefined) return 'dedupeFor';
  const { executor, onFailure } = task;
  if (onFailure?.route !== undefined) return 'onFailure.route';
  const namesService = [executor, onFailure?.executor].some(
    (one) => one?.kind === 'http' && readServiceUrl(one.url) !== undefined,
  );
  return namesService ? 'the address of a service' : undefined;
}
