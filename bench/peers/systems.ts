import { spawnSync } from 'node:child_process';
import { join, resolve } from 'node:path';
import { findPostgresql } from '../../tasks/guards/servers.fixture.js';
import { tasksModuleOf } from '../release/built-clone.js';
import { requirePeer, type Role } from './libraries.js';
import type { Place } from './place.js';
import { startOrreryServer, startPostgresql, startRedis, writeCluster } from './servers.js';

/** A task queue in one topology. */
export interface System {
  /** The name for `--only`. */
  readonly id: string;
  readonly title: string;
  /** The ids of the systems that this one is compared with. Empty for those systems themselves. */
  readonly peers: readonly string[];
  /** Whether the latency after sustained load is measured too. */
  readonly isSustained?: true;
  /** Whether the system runs durable functions instead of tasks. */
  readonly isDurable?: true;
  /** Names a missing prerequisite and how to install it. */
  findMissing?(): string | undefined;
  /** Starts the servers, and returns a role for each application process. */
  start(place: Place): Promise<readonly Role[]>;
}

const SLOTS = 100;

/** Systems that are compared are neighbours, so that they run under similar conditions. */
export const SYSTEMS: readonly System[] = [
  {
    id: 'graphile',
    title: 'graphile-worker',
    peers: [],
    findMissing: () => findMissingOnPostgresql('graphile-worker'),
    start: async (place) => [{ library: 'graphile-worker', port: await startPostgresql(place), slots: SLOTS }],
  },
  {
    id: 'orrery',
    title: 'Orrery, one node',
    peers: ['bullmq', 'graphile', 'other-build'],
    isSustained: true,
    start: startEmbedded,
  },
  {
    id: 'bullmq',
    title: 'BullMQ',
    peers: [],
    isSustained: true,
    findMissing: findMissingForBullMq,
    start: async (place) => [{ library: 'bullmq', port: await startRedis(place), slots: SLOTS }],
  },
  {
    id: 'orrery-3',
    title: 'Orrery, three nodes',
    peers: ['bullmq'],
    async start(place) {
      const configs = await writeCluster(place, 3);
      return configs.map((config, n) => ({ library: 'orrery', settings: { config }, slots: shareOf(SLOTS, 3, n) }));
    },
  },
  {
    id: 'bullmq-remote',
    title: 'BullMQ, remote worker',
    peers: [],
    findMissing: findMissingForBullMq,
    async start(place) {
      const port = await startRedis(place);
      return [0, SLOTS].map((slots) => ({ library: 'bullmq', port, slots }));
    },
  },
  {
    id: 'orrery-remote',
    title: 'Orrery, remote worker',
    peers: ['bullmq-remote', 'other-remote-build'],
    start: startRemote,
  },
  {
    id: 'orrery-steps',
    title: 'Orrery, durable functions',
    peers: ['dbos'],
    isDurable: true,
    start: startEmbedded,
  },
  {
    id: 'dbos',
    title: 'DBOS',
    peers: [],
    isDurable: true,
    findMissing: () => findMissingOnPostgresql('@dbos-inc/dbos-sdk'),
    start: async (place) => [{ library: 'dbos', port: await startPostgresql(place), slots: SLOTS }],
  },
  {
    id: 'orrery-remote-steps',
    title: 'Orrery, remote functions',
    peers: ['dbos'],
    isDurable: true,
    async start(place) {
      const { url, tokens } = await startOrreryServer(place);
      return [{ library: 'orrery', settings: { url, token: tokens['worker+producer'] }, slots: SLOTS }];
    },
  },
];

/** Prints the reason if the system has to be skipped. */
export function isInstalled(system: System): boolean {
  const missing = system.findMissing?.();
  if (missing !== undefined) console.error(`skipped ${system.title}: ${missing}`);
  return missing === undefined;
}

/** One node of another built clone, such as the last release. */
export function otherBuild(clone: string): System {
  return ofClone('other-build', clone, startEmbedded);
}

/** The member, producer and worker of another built clone. */
export function otherRemoteBuild(clone: string): System {
  return ofClone('other-remote-build', clone, (place) => startRemote(place, resolve(clone, 'dist/cli/main.js')));
}

function ofClone(id: string, clone: string, startRoles: System['start']): System {
  const module = tasksModuleOf(clone);
  const start: System['start'] = async (place) => (await startRoles(place)).map((role) => ({ ...role, module }));
  return { id, title: 'Orrery, other build', peers: [], start };
}

async function startRemote(place: Place, program?: string): Promise<readonly Role[]> {
  const { url, tokens } = await startOrreryServer(place, program);
  return [
    { library: 'orrery', settings: { url, token: tokens.producer }, slots: 0 },
    { library: 'orrery', settings: { url, token: tokens.worker }, slots: SLOTS },
  ];
}

async function startEmbedded({ folder }: Place): Promise<readonly Role[]> {
  return [{ library: 'orrery', settings: { folder: join(folder, 'data') }, slots: SLOTS }];
}

/** Splits `total` into `parts` whole numbers, and returns the one at `index`. */
export function shareOf(total: number, parts: number, index: number): number {
  return Math.floor((total + index) / parts);
}

function findMissingForBullMq(): string | undefined {
  const hasRedis = spawnSync('redis-server', ['--version']).status === 0;
  return hasRedis ? findMissingLibrary('bullmq') : 'install the package redis-server';
}

function findMissingOnPostgresql(library: string): string | undefined {
  return findPostgresql() === undefined ? 'install the package postgresql' : findMissingLibrary(library);
}

function findMissingLibrary(name: string): string | undefined {
  try {
    requirePeer.resolve(name);
    return undefined;
  } catch {
    return 'run npm ci --prefix bench/peers';
  }
}
