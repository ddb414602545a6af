import type fs from 'node:fs';
import { dirname, resolve } from 'node:path';
import { parse } from 'yaml';
import { readText } from '../../runtime/node/read-text.js';
import { z } from 'zod';
import { onHost } from '../../sim/process/globals.js';
import type { Process } from '../../sim/process/process.js';

const SHOWN_MAX = 5;
const REMEDY =
  'give the simulation a config without "tasks", for example through env, and simulate the definitions with simulateTasks()';

const configSchema = z.object({
  tasks: z.union([z.string(), z.object({ file: z.string() }).transform(({ file }) => file)]),
});
const definitionsSchema = z.object({ tasks: z.array(z.object({ id: z.string() })) });

/**
 * Fails the run if a node's configuration has task definitions. The simulation would not run them, so a seed would pass
 * without them. The configuration itself may be missing, because it often exists only in production.
 */
export function refuseConfiguredTasks(process: Process, config: string): void {
  const file = configSchema.safeParse(readYaml(process, config)).data?.tasks;
  if (file === undefined) return;
  const definitions = readYaml(process, resolve(process.cwd, dirname(config), file));
  const ids = definitionsSchema.safeParse(definitions).data?.tasks.map(({ id }) => JSON.stringify(id));
  if (ids?.length === 0) return;
  const shown = ids
    ?.slice(0, SHOWN_MAX)
    .join(', ')
    .concat(ids.length > SHOWN_MAX ? ', …' : '');
  process.refuse(`the tasks that ${config} loads from ${file}${shown === undefined ? '' : ` (${shown})`}`, REMEDY);
}

/** Returns undefined if the process cannot read the file. Throws if the file is not YAML. */
function readYaml(process: Process, file: string): unknown {
  const { existsSync, readFileSync } = process.builtin<typeof fs>('fs');
  if (!existsSync(file)) return undefined;
  const text = readText(readFileSync(file), (problem) => new Error(`${file}: ${problem}`));
  return onHost(() => parse(text, { merge: true, logLevel: 'error' }) as unknown);
}
