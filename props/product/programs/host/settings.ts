// The settings of this host's scheduler, which follow from the application and from the operator's changes.
import { writeFileSync } from 'node:fs';
import { hostname } from 'node:os';
import type { SchedulerSettings } from '../../../../tasks/index.js';
import { API_PORT, application, TARGET_PORTS, TOKEN } from '../environment.js';
import { DATABASE_URL } from './database.js';
import { readState } from './state.js';

export const CONFIG_FILE = '/tmp/orrery.json';
export const DATA_FOLDER = '/data';

const { cluster, concurrency, prefetch, capacityBytes, members, apps } = application;
const name = hostname();
export const CONNECTION = {
  url: (cluster?.direct.includes(name) ? members : ['proxy']).map((host) => `http://${host}:${API_PORT}`),
  token: TOKEN,
  allowPlaintext: true,
  ...(cluster && { requestTimeoutMs: cluster.requestTimeoutMs }),
};
/** Keeps the Raft log short, so that a member that has been away needs a snapshot, and its watches cannot resume. */
const SHORT_LOG = { compactAfterEntries: 100, keepEntries: 5 };
/**
 * The archive's settings for each `HostState.archiveLimit`. `age` sets no limits, so the archive keeps runs only as
 * long as the store does.
 */
const ARCHIVE_LIMITS = {
  usual: { successDays: 7, failureDays: 30 },
  age: {},
  size: { successDays: 7, failureDays: 30, megabytes: 1 },
};
const retention = {
  ...(application.outlivesHistory && { history: { hours: 1 } }),
  archive: {
    ...ARCHIVE_LIMITS[readState().archiveLimit ?? 'usual'],
    ...(application.archive === 'postgres' && { url: DATABASE_URL }),
  },
};

/** Returns this host's settings, and writes its configuration file if it has one. */
export function prepareSettings(): SchedulerSettings {
  if (cluster !== undefined && apps.includes(name))
    return {
      ...CONNECTION,
      name,
      leaseMs: cluster.leaseMs,
      concurrency: cluster.producers.includes(name) ? 0 : concurrency,
    };
  if (application.settings === 'folder') return { folder: DATA_FOLDER, concurrency };
  if (application.settings === 'http')
    return { folder: DATA_FOLDER, concurrency, prefetch, http: `127.0.0.1:${API_PORT}`, ...retention };
  const peers = readState().peers.filter((peer) => peer !== name);
  const config = {
    node: cluster ? name : 'n1',
    cluster: 'shop',
    coordinator: 'raft',
    listen: '0.0.0.0:7100',
    ...(cluster && { members, peers: Object.fromEntries(peers.map((peer) => [peer, `${peer}:7100`])) }),
    allowPlaintext: true,
    dataDirectory: DATA_FOLDER,
    // Idle heartbeats would take most of a seed's time.
    coordinatorOptions: { heartbeatMs: 400, maxStateBytes: capacityBytes, ...(application.batchSize && SHORT_LOG) },
    http: { listen: `0.0.0.0:${API_PORT}`, tokenFile: 'token' },
    executors: { http: { allow: ['http://user', ...TARGET_PORTS.map((port) => `http://${apps[0]}:${port}`)] } },
    slots: concurrency,
    prefetch,
    ...retention,
  };
  writeFileSync('/tmp/token', TOKEN, { mode: 0o600 });
  writeFileSync(CONFIG_FILE, JSON.stringify(config));
  return { config: CONFIG_FILE };
}
