import { COMMAND_LIMITS, type CommandOptions } from '../../model/executors/command-options.js';
import type { WorkExecutor } from '../../model/task.js';
import { mapExecutors, someExecutor, type WorkTree } from '../../model/workflow/work-tree.js';
import { validateCommandOptions } from '../validate/validate-executor.js';
import type { Field, FieldReader, Fields } from './field-reader.js';

export const COMMAND_FIELDS = ['env', 'cwd', 'shell', 'stdin'] as const;

/**
 * Reads the `env`, `cwd`, `shell` and `stdin` of a task, step or compensation. Applies them to every command and script
 * in it. The options of nested work take precedence.
 */
export function withCommandOptions<Work extends WorkTree>(reader: FieldReader, fields: Fields, work: Work): Work {
  if (!COMMAND_FIELDS.some((name) => fields.has(name))) return work;
  const hasCommand = someExecutor(work, ({ kind }) => kind === 'shell');
  const hasScript = someExecutor(work, ({ kind }) => kind === 'script');
  for (const name of COMMAND_FIELDS) {
    const field = fields.get(name);
    if (field === undefined || hasCommand || (hasScript && name !== 'shell')) continue;
    const kinds = name === 'shell' ? 'shell commands' : 'shell commands and scripts';
    reader.report(field, `applies only to ${kinds}, and none runs here; remove it`);
  }
  const options = readOptions(reader, fields);
  return mapExecutors(work, (executor) => withDefaults(executor, options));
}

function readOptions(reader: FieldReader, fields: Fields): CommandOptions {
  const errorsBefore = reader.errors.length;
  const { env, cwd, shell, stdin } = Object.fromEntries(fields);
  const variables = reader.record(env, 'expected a map of names and values, such as { LANG: C.UTF-8 }', (value) =>
    readValue(reader, value),
  );
  const options = {
    ...(Object.keys(variables).length > 0 && { env: variables }),
    ...(cwd && { cwd: reader.string(cwd, COMMAND_LIMITS.pathLength) }),
    ...(stdin && { stdin: reader.string(stdin, COMMAND_LIMITS.stdinLength) }),
    ...(shell && { shell: reader.string(shell, COMMAND_LIMITS.pathLength) }),
  };
  const error = reader.errors.length === errorsBefore ? validateCommandOptions(options) : undefined;
  if (error === undefined) return options;
  const { node, path } = fields.get(error.field)!;
  const entry = node.kind === 'map' ? node.entries.find(({ key }) => key === error.key) : undefined;
  reader.report({ node, path: entry ? `${path}.${entry.key}` : path }, error.message, entry?.keyAt);
  return options;
}

/** A number keeps its spelling, so `3.10` stays `3.10`. No error quotes the value, because it may be a secret. */
function readValue(reader: FieldReader, field: Field): string {
  const { node } = field;
  if (node.kind !== 'scalar' || node.value === null)
    return reader.report(field, "expected a string; put the value in quotes, or write '' for an empty one") ?? '';
  return typeof node.value === 'string'
    ? reader.string(field, COMMAND_LIMITS.envLength)
    : (node.written ?? String(node.value));
}

function withDefaults(executor: WorkExecutor, { shell, ...shared }: CommandOptions): WorkExecutor {
  if (executor.kind !== 'shell' && executor.kind !== 'script') return executor;
  return {
    ...shared,
    ...(executor.kind === 'shell' && shell !== undefined && { shell }),
    ...executor,
    ...(shared.env && { env: { ...shared.env, ...executor.env } }),
  };
}
