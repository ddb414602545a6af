import { stripVTControlCharacters } from 'node:util';
import {
  fannedStepOf,
  type CommandOptions,
  type Executor,
  type Progress,
  type TaskDefinition,
} from '../../scheduler/model/index.js';

/** A one-line description of what a task runs. */
export function formatWork(executor: Executor): string {
  const fanned = fannedStepOf({ executor });
  if (fanned !== undefined) {
    return `${fanned.shards === undefined ? 'on each worker' : `${fanned.shards.count} shards`}: ${formatWork(fanned.executor)}`;
  }
  switch (executor.kind) {
    case 'shell':
      return `shell ${stripControls(executor.command.trim())}`;
    case 'function':
      return `function ${executor.name}`;
    case 'script':
      return `${executor.interpreter} script`;
    case 'grpc':
      return `gRPC call ${executor.method} at ${executor.target}`;
    case 'http':
      return `${executor.method} ${executor.url}`;
    case 'workflow':
      return `workflow of ${executor.steps.length} ${executor.steps.length === 1 ? 'step' : 'steps'}`;
  }
}

/** Describes a command's or script's options, or returns '' if it has none. Omits the values of `env`. */
export function formatCommandOptions(executor: Executor): string {
  if (executor.kind !== 'shell' && executor.kind !== 'script') return '';
  const { env, cwd, shell, stdin }: CommandOptions = executor;
  const fields = { cwd, shell, env: env && Object.keys(env).join(' '), stdin: stdin && `${stdin.length} characters` };
  return stripControls(
    Object.entries(fields)
      .flatMap(([name, value]) => (value ? `${name}: ${value}` : []))
      .join(', '),
  );
}

/** Removes terminal control characters from a task's output. */
export function stripControls(text: string): string {
  return stripVTControlCharacters(text).replace(/(?![\n\t])\p{Cc}/gu, '');
}

export function formatProgress({ attempt, atMs, value }: Progress): string {
  return `progress: ${stripControls(JSON.stringify(value))} (attempt ${attempt}, ${new Date(atMs).toISOString()})`;
}

export function formatCron({ schedule }: TaskDefinition): string {
  return schedule.kind === 'cron' ? `${schedule.expression} (${schedule.timeZone})` : schedule.kind;
}
