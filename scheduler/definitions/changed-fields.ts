import { fannedStepOf } from '../model/workflow/fan-out.js';
import {
  idleReasonOf,
  type Executor,
  type Schedule,
  type Step,
  type TaskDefinition,
  type Work,
} from '../model/task.js';

type Fields = Readonly<Record<string, unknown>>;

/**
 * Lists the fields in which two definitions differ, named as in a definitions file: `timeout`, `run.shell`,
 * `steps.load.retry.max`. A list counts as one field. `crontab` and `json` are stored as `cron` and `body`, and are
 * reported under those names.
 */
export function changedFields(before: TaskDefinition, after: TaskDefinition): readonly string[] {
  return differences(writtenTask(before), writtenTask(after), []);
}

function differences(before: unknown, after: unknown, path: readonly string[]): readonly string[] {
  if (JSON.stringify(before) === JSON.stringify(after)) return [];
  if (!isRecord(before) || !isRecord(after)) return [path.join('.')];
  const names = new Set([...Object.keys(before), ...Object.keys(after)]);
  return [...names].flatMap((name) => differences(before[name], after[name], [...path, name]));
}

function writtenTask(task: TaskDefinition): Fields {
  const { schedule, attributes, onFailure, ...work } = task;
  const fanned = fannedStepOf(task);
  return {
    schedule: writtenSchedule(schedule),
    enabled: idleReasonOf(schedule) !== 'disabled',
    ...writtenWork(work),
    // A sharded or broadcast task is stored as a workflow with one step, which does not appear in the file.
    ...(fanned === undefined
      ? {}
      : { steps: undefined, ...writtenStep(fanned), id: task.id, after: undefined, when: undefined }),
    attributes,
    onFailure: onFailure && writtenWork(onFailure),
  };
}

function writtenSchedule(schedule: Schedule): Fields {
  if (schedule.kind !== 'cron') return withoutUnits(schedule);
  const { expression, rules = {}, ...policies } = schedule;
  const { onlyDays: only, exceptDays: except, isDisabled: _isDisabled, ...times } = rules;
  const kind = /^@(every|at) /.exec(expression)?.[1] ?? 'cron';
  return { [kind]: expression, ...withoutUnits({ ...policies, ...times }), only, except };
}

function writtenStep({ undo, isFinal, if: condition, ...work }: Step): Fields {
  return {
    ...writtenWork(work),
    if: JSON.stringify(condition),
    undo: isFinal === true ? 'impossible' : undo && writtenWork(undo),
  };
}

function writtenWork({ executor, simulate, ...rest }: { executor: Executor; simulate: Work['simulate'] }): Fields {
  const { minDurationMs: duration, ...simulated } = simulate;
  return { env: {}, ...writtenExecutor(executor), ...withoutUnits({ ...rest, simulate: { duration, ...simulated } }) };
}

function writtenExecutor(executor: Executor): Fields {
  switch (executor.kind) {
    case 'workflow':
      return { steps: Object.fromEntries(executor.steps.map((step) => [step.id, writtenStep(step)])) };
    case 'function':
      return { run: { function: executor.name, input: executor.input } };
    case 'shell': {
      const { command, env = {}, cwd, shell, stdin } = executor;
      return { run: { shell: command }, env, cwd, shell, stdin };
    }
    case 'script': {
      const { env = {}, cwd, stdin, ...script } = executor;
      return { run: { script }, env, cwd, stdin };
    }
    case 'http':
    case 'grpc':
      return { run: { [executor.kind]: executor } };
  }
}

/**
 * Strips `Ms` from field names, because files put the unit in the value (`5s`). `fields` must not contain user data.
 */
function withoutUnits(fields: Fields): Fields {
  return Object.fromEntries(
    Object.entries(fields).map(([name, value]) => [
      name.replace(/Ms$/, ''),
      isRecord(value) ? withoutUnits(value) : value,
    ]),
  );
}

function isRecord(value: unknown): value is Fields {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}
