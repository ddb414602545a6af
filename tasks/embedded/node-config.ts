import { statSync } from 'node:fs';
import { resolve } from 'node:path';
import { assert } from '../../runtime/assert.js';
import { archiveSchema } from '../../service/config/archive-config.js';
import {
  configSchema,
  findExposure,
  readConfig,
  singleNodeConfig,
  withAbsolutePaths,
  type NodeConfig,
} from '../../service/config/config.js';
import { prefetchOf, routingSchema, validateWorkerConfig } from '../../service/config/worker-config.js';
import { scalingOf } from '../../service/config/scaling-config.js';
import { DEFAULT_SLOTS, REMOTE_SETTINGS, type SchedulerSettings } from '../settings.js';

/** A setting that has no effect, and why. */
export interface IgnoredSetting {
  readonly setting: string;
  readonly reason: string;
}

export type ReadConfig = typeof configOf;

const SETTINGS: readonly string[] = [
  ...['folder', 'config', 'slots', 'concurrency', 'prefetch', 'abortGraceMs'],
  ...['labels', 'queues', 'scaling', 'history', 'archive', 'http', 'log'],
];

/**
 * Builds the node's configuration. Unknown settings, and invalid values of `concurrency` and `history`, are reported
 * as ignored instead of being rejected.
 */
export function configOf(settings: SchedulerSettings): { config: NodeConfig; ignored: readonly IgnoredSetting[] } {
  const ignored = Object.keys(settings)
    .filter((setting) => !SETTINGS.includes(setting))
    .map((setting) => ({
      setting,
      reason: REMOTE_SETTINGS.includes(setting)
        ? 'it applies only to a scheduler with a url, and without a folder or a config'
        : `unknown setting; the settings are ${SETTINGS.join(', ')}`,
    }));
  const slots = slotsOf(settings, ignored);
  const base =
    'config' in settings ? readConfig(settings.config) : singleNodeConfig(folderOf(settings), slots ?? DEFAULT_SLOTS);
  const config = {
    ...base,
    ...routingOf(settings, base),
    slots: slots ?? base.slots,
    prefetch: prefetchOf(base, settings.prefetch),
    abortGraceMs: abortGraceMsOf(settings, base),
    ...scalingOf(settings.scaling),
    history: historyOf(settings, base, ignored),
    ...archiveOf(settings, base),
    ...httpOf(settings, base),
  };
  return { config, ignored };
}

function slotsOf({ slots, concurrency }: SchedulerSettings, ignored: IgnoredSetting[]): number | undefined {
  if (concurrency === undefined || concurrency === slots) return slots;
  const reason =
    slots === undefined
      ? configSchema.shape.slots.safeParse(concurrency).error?.issues[0]?.message
      : `it is an alias of slots, which is set to ${slots}; remove one of the two`;
  if (reason === undefined) return concurrency;
  ignored.push({ setting: 'concurrency', reason });
  return slots;
}

function abortGraceMsOf(settings: SchedulerSettings, config: NodeConfig): number {
  const { data, error } = configSchema.shape.abortGraceMs.safeParse(settings.abortGraceMs ?? config.abortGraceMs);
  if (data === undefined) throw new TypeError(`abortGraceMs: ${error?.issues[0]?.message ?? ''}`);
  return data;
}

function historyOf(
  { history = {} }: SchedulerSettings,
  config: NodeConfig,
  ignored: IgnoredSetting[],
): NodeConfig['history'] {
  let limits = config.history;
  const known = Object.keys(configSchema.shape.history.unwrap().shape);
  const names = known.join(', ');
  if (typeof history !== 'object' || (history as unknown) === null) {
    ignored.push({ setting: 'history', reason: `must be an object with any of ${names}` });
    return limits;
  }
  for (const [name, value] of Object.entries(history)) {
    const { data, error } = configSchema.shape.history.safeParse({ ...limits, [name]: value });
    const reason = known.includes(name) ? error?.issues[0]?.message : `the limits are ${names}`;
    if (reason !== undefined) ignored.push({ setting: `history.${name}`, reason });
    limits = data ?? limits;
  }
  return limits;
}

function archiveOf({ archive }: SchedulerSettings, config: NodeConfig): Pick<NodeConfig, 'archive'> {
  if (archive === undefined) return {};
  const { data, error } = archiveSchema.safeParse(archive);
  const [issue] = error?.issues ?? [];
  if (issue !== undefined) throw new TypeError(`${['archive', ...issue.path].join('.')}: ${issue.message}`);
  return { archive: { ...config.archive, ...data, ...(data?.directory && { directory: resolve(data.directory) }) } };
}

function httpOf({ http }: SchedulerSettings, config: NodeConfig): Pick<NodeConfig, 'http'> {
  if (http === undefined) return {};
  const { data, error } = configSchema.shape.http.safeParse(typeof http === 'object' ? http : String(http));
  const [issue] = error?.issues ?? [];
  if (issue !== undefined) throw new TypeError(`${['http', ...issue.path].join('.')}: ${issue.message}`);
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
  if (statSync(folder, { throwIfNoEntry: false })?.isDirectory() !== false) return folder;
  throw new TypeError(`folder: ${folder} is a file; pass the path of a folder, which is created if it is missing`);
}
