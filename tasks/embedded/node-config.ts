import { statSync } from 'node:fs';
import { resolve } from 'node:path';
import type { ZodType } from 'zod';
import { withoutUndefined } from '../../service/client/without-undefined.js';
import { assert } from '../../runtime/assert.js';
import { archiveSchema } from '../../service/config/archive-config.js';
import {
  configSchema,
  whyRemoved,
  findExposure,
  readConfig,
  singleNodeConfig,
  withAbsolutePaths,
  type NodeConfig,
} from '../../service/config/config.js';
import { prefetchOf, routingSchema, validateWorkerConfig } from '../../service/config/worker-config.js';
import { scalingOf } from '../../service/config/scaling-config.js';
import { DEFAULT_SLOTS, requireKnownSettings, slotsOf, type SchedulerSettings } from '../settings.js';

export type ReadConfig = typeof configOf;

const SETTINGS: readonly string[] = [
  ...['folder', 'config', 'slots', 'concurrency', 'prefetch', 'abortGraceMs'],
  ...['labels', 'queues', 'scaling', 'history', 'archive', 'http', 'log'],
];

/**
 * Builds the node's configuration. It starts from the `config` file, or from the defaults for a `folder`, and the other
 * settings override that. Throws TypeError if a setting is unknown or invalid.
 */
export function configOf(settings: SchedulerSettings): NodeConfig {
  requireKnownSettings(settings, SETTINGS, 'a folder or a config');
  const slots = slotsOf(settings);
  if (settings.concurrency !== undefined) parsed('concurrency', configSchema.shape.slots, settings.concurrency);
  const base =
    'config' in settings ? readConfig(settings.config) : singleNodeConfig(folderOf(settings), slots ?? DEFAULT_SLOTS);
  return {
    ...base,
    ...routingOf(settings, base),
    slots: slots ?? base.slots,
    prefetch: prefetchOf(base, settings.prefetch),
    abortGraceMs: parsed('abortGraceMs', configSchema.shape.abortGraceMs, settings.abortGraceMs ?? base.abortGraceMs),
    ...scalingOf(settings.scaling),
    history: historyOf(settings, base),
    ...archiveOf(settings, base),
    ...httpOf(settings, base),
  };
}

/** Parses one setting. Throws a TypeError for its first issue, which says so if the field has been removed. */
function parsed<Value>(setting: string, schema: ZodType<Value>, value: unknown): Value {
  const result = schema.safeParse(value);
  if (result.success) return result.data;
  const [issue] = result.error.issues;
  for (const key of issue?.code === 'unrecognized_keys' ? issue.keys : []) {
    const reason = whyRemoved(`${setting}.${key}`);
    if (reason !== undefined) throw new TypeError(`${setting}.${key}: ${reason}`);
  }
  throw new TypeError(`${[setting, ...(issue?.path ?? [])].join('.')}: ${issue?.message ?? ''}`);
}

function historyOf({ history = {} }: SchedulerSettings, config: NodeConfig): NodeConfig['history'] {
  const isObject = typeof history === 'object' && (history as unknown) !== null;
  const given = isObject ? { ...config.history, ...withoutUndefined(history) } : history;
  return parsed('history', configSchema.shape.history, given);
}

function archiveOf({ archive }: SchedulerSettings, config: NodeConfig): Pick<NodeConfig, 'archive'> {
  if (archive === undefined) return {};
  const data = parsed('archive', archiveSchema, archive);
  return { archive: { ...config.archive, ...data, ...(data.directory && { directory: resolve(data.directory) }) } };
}

function httpOf({ http }: SchedulerSettings, config: NodeConfig): Pick<NodeConfig, 'http'> {
  if (http === undefined) return {};
  // The schema reads a port, such as 7200, from a string.
  const data = parsed('http', configSchema.shape.http, typeof http === 'object' ? http : String(http));
  assert(data !== undefined, 'a valid http setting has a value');
  const served = withAbsolutePaths({ ...config, http: data }, process.cwd());
  if (findExposure(served).length === 0) return { http: served.http };
  throw new TypeError(
    `http: ${data.listen.host} is not a loopback address, and its traffic would not be encrypted; listen on 127.0.0.1, set http.tls, or use a config with "allowPlaintext: true"`,
  );
}

function routingOf(settings: SchedulerSettings, config: NodeConfig): Pick<NodeConfig, 'labels' | 'queues'> {
  const { labels = config.labels, queues = config.queues } = settings;
  const issues = routingSchema.safeParse({ labels, queues }).error?.issues;
  const [problem] = issues ?? validateWorkerConfig({ coordinator: config.coordinator, queues });
  if (problem !== undefined) throw new TypeError(`${problem.path.join('.')}: ${problem.message}`);
  return { labels: [...labels], queues: [...queues] };
}

function folderOf(settings: SchedulerSettings): string {
  const { folder } = settings as { readonly folder: string };
  const existing = statSync(folder, { throwIfNoEntry: false });
  if (existing === undefined || existing.isDirectory()) return folder;
  throw new TypeError(`folder: ${folder} is a file; pass the path of a folder, which is created if it is missing`);
}
