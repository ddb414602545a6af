import { fileURLToPath } from 'node:url';
import type { z } from 'zod';
import type { Calendar } from '../../runtime/ports.js';
import { t } from '../../runtime/schema.js';
import { taskDefinitionType, type TaskDefinition } from '../../scheduler/definitions/task.js';
import { readDefinitionsFile } from '../../service/scheduler/definitions-file.js';
import { UsageError } from '../usage-error.js';

/** A YAML or JSON file, or what `declaredTasks` answers. */
export type Definitions = string | URL | readonly TaskDefinition[];

/** Throws FileFaultsError or UsageError. */
export function tasksOf(definitions: Definitions, calendar: Calendar): readonly TaskDefinition[] {
  if (typeof definitions === 'string' || definitions instanceof URL) {
    return readDefinitionsFile(pathOf(definitions), calendar);
  }
  const isDeclared = t.array(taskDefinitionType).check(definitions, 'definitions') === undefined;
  if (isDeclared) return definitions;
  throw new UsageError('give a file of definitions, or what "await declaredTasks(…)" answers');
}

export function pathOf(file: string | URL): string {
  return typeof file === 'string' ? file : fileURLToPath(file);
}

/** Throws UsageError with the first option that does not fit. */
export function requireOptions(schema: z.ZodType, options: unknown): void {
  const [issue] = schema.safeParse(options).error?.issues ?? [];
  if (issue !== undefined) throw new UsageError(`${issue.path.join('.') || 'options'}: ${issue.message}`);
}

/** What is misspelt would never be asked, and the test would pass. Throws UsageError. */
export function requireNames(option: string, given: object, known: readonly string[]): void {
  const names = new Set(known);
  const unknown = Object.keys(given).find((name) => !names.has(name));
  if (unknown === undefined) return;
  throw new UsageError(`${option}.${unknown}: nothing has this name; there are ${known.join(', ')}`);
}
