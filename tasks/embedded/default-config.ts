import { statSync } from 'node:fs';
import { isAbsolute, join, resolve } from 'node:path';
import { DEFAULT_QUEUE } from '../../scheduler/model/index.js';
import type { NodeConfig } from '../../service/config/config.js';
import { DEFAULT_ABORT_GRACE_MS } from '../../service/config/defaults.js';
import { DEFAULT_SLOTS, type SchedulerSettings } from '../settings.js';

const MAX_SLOTS = 1024;

/**
 * A fast path for `configOf`, which needs zod and the YAML parser. Loading those takes a quarter of the start-up time.
 * Returns the same configuration as `configOf` if the settings are only a valid `folder`, `slots` and `log`. Returns
 * undefined for any other settings.
 */
export function defaultConfigOf(settings: SchedulerSettings): NodeConfig | undefined {
  const {
    folder,
    slots = DEFAULT_SLOTS,
    log: _,
    ...others
  } = settings as SchedulerSettings & { readonly folder?: string };
  const areSlotsValid = Number.isInteger(slots) && slots >= 1 && slots <= MAX_SLOTS;
  if (Object.keys(others).length > 0 || !folder || !areSlotsValid) return undefined;
  if (statSync(folder, { throwIfNoEntry: false })?.isDirectory() === false) return undefined;
  const dataDirectory = isAbsolute(folder) ? folder : resolve(folder);
  const inherit = ['PATH', 'HOME', 'LANG', 'TZ', 'TMPDIR'];
  return {
    node: 'n1',
    cluster: 'single',
    listen: { host: '127.0.0.1', port: 0 },
    peers: {},
    stores: [],
    coordinator: 'raft',
    coordinatorOptions: { electionTimeoutMs: { min: 60, max: 90 }, heartbeatMs: 30, checkDisk: false },
    dataDirectory,
    allowPlaintext: false,
    executors: {
      shell: {
        enabled: false,
        environment: {},
        inherit,
        maxOutputBytes: 4096,
        killGraceMs: 1000,
        directory: join(dataDirectory, 'work'),
      },
      http: { allow: [], maxOutputBytes: 4096 },
    },
    slots,
    labels: [],
    queues: [DEFAULT_QUEUE],
    drainSeconds: 5,
    abortGraceMs: DEFAULT_ABORT_GRACE_MS,
    healing: [],
    history: { dedupeKeyDays: 30 },
    limits: {},
  };
}
