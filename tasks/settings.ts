import { validateOptionNames } from '../runtime/parsing/did-you-mean.js';
import type { ScalingSettings } from '../service/config/scaling-config.js';
import type { Log } from '../service/log/log.js';
import type { ConnectionSettings } from './remote/settings.js';

/** How long finished runs are kept. A run is removed when any limit is exceeded, but is kept for at least a minute. */
export interface HistorySettings {
  /** The maximum age of a finished run, in hours. 1 to 8,760. Default 24. */
  readonly hours?: number;
  /** The maximum number of runs, 100 to 1,000,000. Default 10,000. */
  readonly count?: number;
  /** The maximum total size of the runs, in megabytes. 1 to 10,000. Default 128. */
  readonly megabytes?: number;
  /** How many days a finished run's `key` is remembered for deduplication. 1 to 3,650. Default 30. */
  readonly dedupeKeyDays?: number;
}

/** Where finished runs are archived, and for how long. `hours`, `count` and `megabytes` of `history` also apply, if set. */
export interface ArchiveSettings {
  /** With false, finished runs are kept only in the store. Default true. */
  readonly enabled?: boolean;
  /** The folder of the SQLite database. Default: `archive` in the data folder. */
  readonly directory?: string;
  /** A PostgreSQL connection URL, to use instead of SQLite. Needs the package `pg`. */
  readonly url?: string;
  /** How many days successful runs are kept, 1 to 3,650. Default 7. */
  readonly successDays?: number;
  /** How many days failed and cancelled runs are kept, 1 to 3,650. Default 30. */
  readonly failureDays?: number;
  /** The maximum total size of the runs and their logs, in megabytes. Default 2,000. */
  readonly megabytes?: number;
}

/** The HTTP server of an embedded scheduler. Paths are relative to the current folder. */
export interface HttpSettings {
  /** `HOST:PORT`. Any host other than loopback needs `tls`. */
  readonly listen: string;
  /** Whether local clients may submit, cancel and retry runs when there are no tokens. Default false. */
  readonly changes?: boolean;
  /** The path of the file that `orrery token` manages. */
  readonly tokens?: string;
  /** The path of a file that holds one token with full access. */
  readonly tokenFile?: string;
  /** The paths of the certificate and its key, for HTTPS. */
  readonly tls?: { readonly cert: string; readonly key: string };
}

/** The settings of a scheduler that connects to a cluster, and holds no data itself. */
export interface RemoteSettings extends ConnectionSettings {
  /** The contents of a PEM file with the certificate authorities to trust, instead of the public ones. */
  readonly ca?: string | Uint8Array | undefined;
  /** The start of the worker's id: up to 48 letters, digits and `. _ -`. Default: the host name and the process id. */
  readonly name?: string;
  /**
   * If the worker sends no heartbeat for this long, its attempts are retried. 1,000 to 300,000 ms. Default 15,000, or
   * the longest `leaseMs` of the handlers that were registered before `start`.
   */
  readonly leaseMs?: number;
}

/** The settings of a scheduler. If `config` names a file, omitted settings take their values from that file. */
export type SchedulerSettings = {
  /** How many attempts this process runs concurrently, 1 to 1,024. Default 32. With a `url`, 0 means none. */
  readonly slots?: number;
  /** An alias of `slots`. */
  readonly concurrency?: number;
  /**
   * How many attempts, up to 1,024, may wait in this process for a free slot. Applies only while tasks are short. If
   * the process dies, the waiting attempts count against `maxAttempts`. Default 0.
   */
  readonly prefetch?: number;
  /**
   * How long to wait for a handler to stop after a timeout or cancellation. Meanwhile the attempt occupies a slot,
   * counts against its `limit`, and is neither retried nor compensated. If it does not stop, its run fails without a
   * retry. 0 to 3,600,000 ms. Default: an hour.
   */
  readonly abortGraceMs?: number;
  /** Up to 64 labels that a task's `route` can require, each `name` or `name=value`. Default none. */
  readonly labels?: readonly string[];
  /** This process takes work only from these queues, up to 64. Default `['default']`. */
  readonly queues?: readonly string[];
  /** Adapts the number of slots to the load, with `slots` as the maximum. */
  readonly scaling?: ScalingSettings;
  /** Retention of finished runs. Use the same limits on every member of a cluster. */
  readonly history?: HistorySettings;
  /** The database that keeps finished runs for longer than the store does. Default: SQLite, in the data folder. */
  readonly archive?: ArchiveSettings;
  /**
   * Serves the dashboard, the API and the metrics at an address such as `127.0.0.1:7200`. It also lets the `orrery`
   * command reach this process, with `--folder`. Default: off.
   */
  readonly http?: string | HttpSettings;
  /** Receives log events. By default, warnings and errors are written to standard error. */
  readonly log?: Log;
} & (
  | {
      /** The folder that holds all data. It is created if missing, and only one process can use it at a time. */
      readonly folder: string;
    }
  | {
      /** A node configuration file, as for `orrery node`. This process joins the cluster that the file describes. */
      readonly config: string;
    }
  | RemoteSettings
);

export const DEFAULT_SLOTS = 32;
/** The settings that apply both to an embedded node and to a remote worker. */
export const COMMON_SETTINGS: readonly string[] = ['slots', 'concurrency', 'abortGraceMs', 'labels', 'queues', 'log'];
export const REMOTE_SETTINGS: readonly string[] = [
  'url',
  'token',
  'ca',
  'allowPlaintext',
  'name',
  'leaseMs',
  'requestTimeoutMs',
];

export function isRemote(settings: object): settings is RemoteSettings {
  const { folder, config, url } = settings as Readonly<Record<string, unknown>>;
  return url !== undefined && folder === undefined && config === undefined;
}

/**
 * Removes `url` and the settings that go with it, for a test that replaces the cluster but keeps the application's
 * other settings.
 */
export function withoutRemoteSettings<Settings extends object>(
  settings: Settings,
): Omit<Settings, keyof RemoteSettings> {
  return Object.fromEntries(Object.entries(settings).filter(([name]) => !REMOTE_SETTINGS.includes(name))) as Settings;
}

/**
 * Throws TypeError for a setting that would have no effect. `kind`, such as "a url", names the type of scheduler in the
 * message.
 */
export function requireKnownSettings(settings: object, known: readonly string[], kind: string): void {
  const unknown = validateOptionNames(settings, known);
  if (unknown !== undefined) throw new TypeError(unknown.replace('such option;', `such option with ${kind};`));
}

/** The value of `slots` or of its alias. Throws TypeError if they differ. */
export function slotsOf({ slots, concurrency = slots }: SchedulerSettings): number | undefined {
  if (slots === undefined || Object.is(slots, concurrency)) return concurrency;
  throw new TypeError(`concurrency: is another name for slots, which is set to ${slots}; remove one of the two`);
}

/** Checks at run time what TypeScript checks at compile time, for applications written in JavaScript. */
export function requireSettings(settings: object): void {
  const { folder, config } = settings as { readonly folder?: unknown; readonly config?: unknown };
  if (isRemote(settings) || (typeof folder === 'string') !== (typeof config === 'string')) return;
  throw new TypeError(
    "Scheduler: pass either a folder, as in { folder: 'data' }, or a config, as in { config: 'n1.yaml' }, " +
      "or a cluster's address, as in { url: 'https://orrery.example.org:7200', token }",
  );
}
