import { clientsFinish } from 'orrery/props';
import { nodeProcess, postgres, redis, scenario, type Monitor, type NodePlan } from 'orrery/sim';

/** Each node's role and its main module or database, by host name. `SUSPECT` stands for the buggy or the fixed program. */
type Nodes = Record<string, [role: NodePlan['role'], module: string | ReturnType<typeof postgres>]>;

const SUSPECT = 'suspect';

/** Fails if a fake service reports the same effect twice. */
function effectsHappenOnce(): Monitor {
  const seen = new Set<unknown>();
  return {
    watches: ['effect'],
    observe({ observation: { what } }) {
      if (seen.has(what)) return `${String(what)} twice`;
      seen.add(what);
      return undefined;
    },
  };
}

/** Returns the scenarios of a folder's buggy.ts and fixed.ts. They differ in nothing else. */
function buggyAndFixed(folder: string, nodes: Nodes, always = {}) {
  const hasClient = Object.values(nodes).some(([role]) => role === 'client');
  const withSuspect = (name: string, suspect: string) => {
    const programs = Object.entries(nodes).map(([id, [, module]]) => {
      if (typeof module !== 'string') return [id, () => [module]];
      const main = new URL(`./${folder}/${module === SUSPECT ? suspect : module}`, import.meta.url);
      return [id, () => [nodeProcess(main)]];
    });
    return scenario({
      name,
      programs: Object.fromEntries(programs),
      setup: () => ({ nodes: Object.entries(nodes).map(([id, [role]]) => ({ id, role })) }),
      faults: {}, // The standard set.
      properties: { always, eventually: hasClient ? { clientsFinish } : {} },
    });
  };
  return [withSuspect(folder, 'buggy.js'), withSuspect(`${folder}-fixed`, 'fixed.js')] as const;
}

// A `sink` never crashes, so a fake service with that role can keep its data in memory.
export const [lostUpdate, lostUpdateFixed] = buggyAndFixed('lost-update', {
  app: ['server', SUSPECT],
  database: ['sink', '../database.js'],
  client: ['client', 'client.js'],
});

export const [retryWithoutKey, retryWithoutKeyFixed] = buggyAndFixed(
  'retry-without-key',
  { checkout: ['client', SUSPECT], payments: ['sink', 'payments.js'] },
  { effectsHappenOnce },
);

export const [expiredLock, expiredLockFixed] = buggyAndFixed(
  'expired-lock',
  {
    worker1: ['server', SUSPECT],
    worker2: ['server', SUSPECT],
    locks: ['sink', 'locks.js'],
    ledger: ['sink', 'ledger.js'],
  },
  { effectsHappenOnce },
);

export const [renameWithoutFsync, renameWithoutFsyncFixed] = buggyAndFixed('rename-without-fsync', {
  app: ['server', SUSPECT],
});

export const [missingTimeout, missingTimeoutFixed] = buggyAndFixed('missing-timeout', {
  client: ['client', SUSPECT],
  reports: ['server', 'reports.js'],
});

export const [earlyAcknowledgement, earlyAcknowledgementFixed] = buggyAndFixed('early-acknowledgement', {
  app: ['server', SUSPECT],
  client: ['client', 'client.js'],
});

export const [splitMessage, splitMessageFixed] = buggyAndFixed('split-message', {
  app: ['server', SUSPECT],
  client: ['client', 'client.js'],
});

export const [staleCache, staleCacheFixed] = buggyAndFixed('stale-cache', {
  app: ['server', SUSPECT],
  database: ['sink', '../database.js'],
  client: ['client', 'client.js'],
});

export const [wallClockDeadline, wallClockDeadlineFixed] = buggyAndFixed('wall-clock-deadline', {
  app: ['server', SUSPECT],
  exports: ['sink', 'exports.js'],
});

export const [leakedConnection, leakedConnectionFixed] = buggyAndFixed('leaked-connection', {
  app: ['server', SUSPECT],
  database: ['store', '../database.js'],
  client: ['client', 'client.js'],
});

// The remaining scenarios run real PostgreSQL and Redis servers.
const SCHEMA = `
  CREATE TABLE accounts (id text PRIMARY KEY, balance int);
  CREATE TABLE deposits (id serial PRIMARY KEY, reference int);
  CREATE TABLE rooms (id int PRIMARY KEY);
  CREATE TABLE bookings (room int, guest text);
  CREATE TABLE doctors (name text PRIMARY KEY, on_call boolean);
  CREATE TABLE events (id serial PRIMARY KEY, name text);
  CREATE TABLE pages (version int);
  INSERT INTO accounts VALUES ('ann', 100), ('bob', 100);
  INSERT INTO rooms VALUES (12);
  INSERT INTO doctors VALUES ('ann', true), ('bob', true);
  INSERT INTO pages VALUES (0);`;
const db: Nodes[string] = ['store', postgres({ init: SCHEMA })];
// This Redis holds the invoice numbers, so it must keep them through a crash.
const cache: Nodes[string] = ['store', redis({ settings: { appendfsync: 'always' } })];
const service: Nodes = { db, app: ['server', SUSPECT], client: ['client', 'client.js'] };

export const [checkThenInsert, checkThenInsertFixed] = buggyAndFixed('check-then-insert', service);

export const [writeSkew, writeSkewFixed] = buggyAndFixed('write-skew', service);

export const [pooledTransaction, pooledTransactionFixed] = buggyAndFixed('pooled-transaction', service);

export const [skippedEvent, skippedEventFixed] = buggyAndFixed('skipped-event', service);

export const [cacheAside, cacheAsideFixed] = buggyAndFixed('cache-aside', { ...service, cache });

export const [unknownCommit, unknownCommitFixed] = buggyAndFixed('unknown-commit', { db, teller: ['client', SUSPECT] });

export const [deadlock, deadlockFixed] = buggyAndFixed('deadlock', {
  db,
  teller1: ['client', SUSPECT],
  teller2: ['client', SUSPECT],
});

export const [redisLock, redisLockFixed] = buggyAndFixed(
  'redis-lock',
  { cache, worker1: ['server', SUSPECT], worker2: ['server', SUSPECT] },
  { effectsHappenOnce },
);
