import { statSync } from 'node:fs';
import { isAbsolute } from 'node:path';
import { fileURLToPath } from 'node:url';
import { z } from 'zod';
import type { ActorSpec } from '../../runtime/actor/actor.js';
import { isHostableNodeId } from '../../runtime/node/local-clients.js';
import type { SubmitOptions } from '../../tasks/task-options.js';
import type { NodeProcessOptions } from '../../sim/process/node-process.js';
import type { Properties } from '../../sim/properties/property.js';
import { isDatabase } from '../../sim/world/host/machine.js';
import { UsageError } from '../../terminal/usage-error.js';
import type { TestSignal } from '../durable/options.js';
import { requireOptions } from '../simulate/definitions.js';
import type { HandlerCheck } from './check.js';
import { DATABASE_FAULTS, HANDLER_FAULTS, type HandlerFault } from './faults.js';
import { SUBMITTER_NODE } from './messages.js';

/** A run that the simulation submits with `task.submit(input, options)`. */
export interface Submission {
  /** The name of a task or workflow that the application defines. */
  readonly task: string;
  readonly input?: unknown;
  /** The default `key` is `submission-N`, because a worker may crash before it confirms a submission. */
  readonly options?: SubmitOptions;
  /** Signals to send to a durable run. `atMs` counts from the time at which the run was accepted. At most 100. */
  readonly signals?: readonly TestSignal[];
  /** Cancels the run this many milliseconds after it was accepted. */
  readonly cancelAtMs?: number;
}

/** The options of `handlerScenario`. */
export interface HandlerSimulation {
  /** The name of the simulation in reports and artifacts. Default: `handlers`. */
  readonly name?: string;
  /** Runs to submit, at random times. At most 1,000. Default: none. */
  readonly submit?: readonly Submission[];
  /** Programs that never crash, such as fake servers, and `postgres()`, `mysql()` or `redis()`, by host name. At most 20. Default: none. */
  readonly services?: Readonly<Record<string, URL | string | ActorSpec>>;
  /**
   * Programs that start when the workers are ready, and must exit when they are done. A `Scheduler` in a client submits
   * to the cluster and runs no handlers. At most 20. Default: none.
   */
  readonly clients?: Readonly<Record<string, URL | string>>;
  /** Checks each seed after its work has finished. Assert with `node:assert`, which also works outside the test. */
  readonly check?: HandlerCheck;
  /** More properties, as in any scenario. */
  readonly properties?: Properties;
  /** The names of findings that do not fail the hunt, as in any scenario. Default: none. */
  readonly accept?: readonly string[];
  /** The number of workers, from 1 to 9. Their host names are `n1`, `n2` and so on. Default: 3. */
  readonly workers?: number;
  /** The environment variables of all programs, or a function that returns them for a host name. Default: none. */
  readonly env?: NodeProcessOptions['env'] | ((host: string) => NodeProcessOptions['env']);
  /** Modules that all programs load instead of others, as in `nodeProcess`. Default: none. */
  readonly replaceModules?: NodeProcessOptions['replaceModules'];
  /** Restarts a worker after an uncaught error or a non-zero exit code, instead of failing the seed. Default: false. */
  readonly restart?: boolean;
  /** The kinds of faults to inject. Default: `crash`, `pause`, `partition` and `reset`. */
  readonly faults?: readonly (HandlerFault | 'database-crash' | 'failover')[];
  /** The maximum number of faults per seed, 0 to 100. Keep it below the tasks' `maxAttempts`. Default: 3. */
  readonly maxFaults?: number;
  /** The time at which each seed starts. Default: the start of 2026. */
  readonly now?: Date | string | number;
  /** The minimum length of a seed, in milliseconds. Later ticks of schedules are not waited for. Default: 10 s. */
  readonly durationMs?: number;
  /** How long faults may be injected, in milliseconds. Default: 60 s, or `durationMs` if that is longer. */
  readonly faultMs?: number;
  /** How long the work may take after that, in milliseconds. A seed ends when its work has finished. Default: 60 s. */
  readonly healMs?: number;
  /**
   * Shortens each `run.sleep` and each timeout of `run.waitFor` to at most this many milliseconds, so that a durable
   * function that waits for days ends within a seed. Default: no limit.
   */
  readonly maxWaitMs?: number;
}

const phaseMs = z
  .int()
  .min(5_000)
  .max(6 * 3_600_000);
const isFunction = (value: unknown): boolean => typeof value === 'function';
const programs = z
  .record(z.string(), z.unknown())
  .refine((all) => Object.keys(all).length <= 20, 'at most 20 programs');
const variables = z.record(z.string(), z.union([z.string(), z.number(), z.boolean(), z.undefined()]));
const section = z.record(z.string(), z.custom(isFunction, 'expected a function')).optional();
const delayMs = z.int().min(0);
const signal = z.strictObject({ name: z.string(), payload: z.unknown().optional(), atMs: delayMs.optional() });
const submission = z.strictObject({
  task: z.string(),
  input: z.unknown().optional(),
  options: z.looseObject({}).optional(),
  signals: z.array(signal).max(100).optional(),
  cancelAtMs: delayMs.optional(),
});

const schema = z
  .strictObject({
    name: z.string().min(1).max(100),
    submit: z.array(submission).max(1_000),
    services: programs,
    clients: programs,
    check: z.custom(isFunction, 'expected a function that takes { runs, observed }'),
    properties: z.strictObject({ always: section, eventually: section, sometimes: section }),
    accept: z.array(z.string()),
    workers: z.int().min(1).max(9),
    env: z.union([variables, z.custom(isFunction)], 'expected an object of strings, or a function that returns one'),
    replaceModules: z.record(z.string(), z.union([z.string(), z.instanceof(URL)], 'expected a package name or a path')),
    restart: z.boolean(),
    faults: z
      .array(z.enum([...HANDLER_FAULTS, ...DATABASE_FAULTS]))
      .min(1, 'list at least one kind, or set maxFaults to 0'),
    maxFaults: z.int().min(0).max(100),
    now: z.unknown(),
    durationMs: phaseMs,
    faultMs: phaseMs,
    healMs: phaseMs,
    maxWaitMs: delayMs,
  } satisfies Record<keyof HandlerSimulation, z.ZodType>)
  .partial();

/** Throws `UsageError` for the first invalid option. */
export function requireSimulation(options: HandlerSimulation): void {
  requireOptions(schema, options);
  const ofDatabase = DATABASE_FAULTS.find((kind) => options.faults?.includes(kind));
  if (ofDatabase !== undefined && !Object.values(options.services ?? {}).some(isDatabase))
    throw new UsageError(`faults: ${ofDatabase} needs postgres(), mysql() or redis() in services`);
  const { durationMs = 0, faultMs = durationMs } = options;
  if (faultMs < durationMs)
    throw new UsageError(`faultMs: must be at least durationMs (${durationMs}), got ${faultMs}`);
}

/** Returns the programs' files by host name, without databases. Throws `UsageError` if a name is invalid or already in `taken`. */
export function programFiles(
  option: 'services' | 'clients',
  options: HandlerSimulation,
  taken: readonly string[],
): ReadonlyMap<string, string> {
  const entries = Object.entries(options[option] ?? {}).flatMap(([host, module]) => {
    const place = `${option}.${host}`;
    if (!isHostableNodeId(host)) throw new UsageError(`${place}: not a host name; use letters, digits, "." and "-"`);
    if ([...taken, SUBMITTER_NODE].includes(host))
      throw new UsageError(`${place}: another node of the simulation has this name; choose a different one`);
    return option === 'services' && isDatabase(module) ? [] : [[host, moduleFile(place, module)] as const];
  });
  return new Map(entries);
}

/** Returns the path of a program's main module. Throws `UsageError` if there is no such file. */
export function moduleFile(place: string, module: unknown): string {
  const file = String(module).startsWith('file:') ? fileURLToPath(String(module)) : module;
  if (typeof file !== 'string' || !isAbsolute(file)) {
    throw new UsageError(
      `${place}: expected a file URL or an absolute path, got ${JSON.stringify(module) ?? typeof module}; use new URL('./app.js', import.meta.url)`,
    );
  }
  // TypeScript lets a path name the compiled file.
  const found = [file, file.replace(/\.([cm]?)js$/, '.$1ts')].find(
    (path) => statSync(path, { throwIfNoEntry: false })?.isFile() === true,
  );
  if (found === undefined) throw new UsageError(`${place}: there is no file ${file}; correct the path`);
  return found;
}
