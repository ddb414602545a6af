import { clientsFinish } from 'orrery/props';
import { nodeProcess, scenario, type Monitor, type NodePlan } from 'orrery/sim';

/** Each node's role and main module, by host name. `SUSPECT` stands for the buggy or the fixed program. */
type Nodes = Record<string, [role: NodePlan['role'], module: string]>;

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
