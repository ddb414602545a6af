import { createHash } from 'node:crypto';
import { declaredId, isDeclared, type TaskDefinition } from '../../scheduler/model/index.js';

/** Turns a user's idempotency key into a submission id. Alters keys that look like ids from a definitions file. */
export function commandIdOf(key: string, { schedule }: TaskDefinition): string {
  return schedule.kind === 'cron' && isDeclared(key) ? key.replace('-', '_') : key;
}

/** The submission id of a task in a definitions file. It changes when the definition does. */
export function submissionIdOf(task: TaskDefinition): string {
  return declaredId(createHash('sha256').update(JSON.stringify(task)).digest('hex').slice(0, 20));
}
