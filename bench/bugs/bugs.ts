import type * as Sim from '../../sim/user-index.js';

export interface Bug {
  /** A folder of `programs/`, or an export of the gallery in `examples/`. */
  readonly name: string;
  readonly origin: 'published' | 'own' | 'gallery';
  /** How the bug must show itself, so that an unrelated failure does not count. */
  readonly symptom: RegExp;
  /** The nodes besides the client. Default: one server. `postgres` and `redis` are the real servers. */
  readonly roles?: Readonly<Record<string, Sim.NodePlan['role']>>;
  /** Set if the fix is a wrapper around the package, and not a later release. */
  readonly hasWorkaround?: true;
  /** Default: `{}`, the standard set. */
  readonly faults?: 'none';
}

export const BUGS: readonly Bug[] = [
  { name: 'axios', origin: 'published', symptom: /reading 'status'/ },
  { name: 'conf', origin: 'published', symptom: /A-17/ },
  { name: 'eventsource', origin: 'published', symptom: /\uFFFD/, roles: { server: 'sink' } },
  {
    name: 'httpxy',
    origin: 'published',
    symptom: /still open/,
    roles: { server: 'server', feed: 'sink' },
    hasWorkaround: true,
  },
  { name: 'limiter', origin: 'published', symptom: /did not finish/ },
  { name: 'mkpath', origin: 'published', symptom: /EEXIST/ },
  {
    name: 'node-fetch',
    origin: 'published',
    symptom: /Premature close/,
    roles: { server: 'sink' },
    hasWorkaround: true,
  },
  {
    name: 'node-persist',
    origin: 'published',
    symptom: /valid storage file/,
    roles: { server: 'sink' },
    hasWorkaround: true,
  },
  { name: 'write-file-atomic', origin: 'published', symptom: /premium/, hasWorkaround: true },
  { name: 'ws', origin: 'published', symptom: /^server.*ECONNRESET/ },
  { name: 'forgotten-expiry', origin: 'own', symptom: /a paid seat was released/ },
  { name: 'late-payment', origin: 'own', symptom: /charged twice/ },
  { name: 'lazy-import', origin: 'own', symptom: /two pools/ },
  { name: 'slow-hash', origin: 'own', symptom: /signed up twice/ },
  { name: 'unreleased-lock', origin: 'own', symptom: /did not finish/ },
  { name: 'earlyAcknowledgement', origin: 'gallery', symptom: /and then lost/ },
  { name: 'expiredLock', origin: 'gallery', symptom: /issued twice/ },
  { name: 'leakedConnection', origin: 'gallery', symptom: /did not finish/ },
  { name: 'lostUpdate', origin: 'gallery', symptom: /likes were acknowledged/ },
  { name: 'missingTimeout', origin: 'gallery', symptom: /did not finish/ },
  { name: 'renameWithoutFsync', origin: 'gallery', symptom: /SyntaxError/ },
  { name: 'retryWithoutKey', origin: 'gallery', symptom: /charged twice/ },
  { name: 'splitMessage', origin: 'gallery', symptom: /SyntaxError/ },
  { name: 'staleCache', origin: 'gallery', symptom: /a later read returned/ },
  { name: 'wallClockDeadline', origin: 'gallery', symptom: /more than a minute/ },
];

export const DATABASE_BUGS: readonly Bug[] = [
  { name: 'knex', origin: 'published', symptom: /lock rows/, roles: { postgres: 'store' } },
  { name: 'drizzle-orm', origin: 'published', symptom: /ran 2 times/, roles: { postgres: 'store' } },
  {
    name: 'graphile-worker',
    origin: 'published',
    symptom: /duplicate key|already exists/,
    roles: { postgres: 'store' },
  },
  { name: 'bullmq', origin: 'published', symptom: /did not finish/, roles: { redis: 'store' } },
  // A fault can rightly make a lock expire.
  { name: 'redlock', origin: 'published', symptom: /already-expired/, roles: { redis: 'store' }, faults: 'none' },
  { name: 'cacheAside', origin: 'gallery', symptom: /a later read returned/ },
  { name: 'checkThenInsert', origin: 'gallery', symptom: /was booked by/ },
  { name: 'deadlock', origin: 'gallery', symptom: /deadlock detected/ },
  { name: 'pooledTransaction', origin: 'gallery', symptom: /the balances add up to/ },
  { name: 'redisLock', origin: 'gallery', symptom: /issued twice/ },
  { name: 'skippedEvent', origin: 'gallery', symptom: /the feed skipped/ },
  { name: 'unknownCommit', origin: 'gallery', symptom: /added [2-9]0/ },
  { name: 'writeSkew', origin: 'gallery', symptom: /no doctor/ },
];

/** @param dist The `dist/` folder of the build that will run the scenario. */
export async function scenarioOf(bug: Bug, isFixed: boolean, dist: URL): Promise<Sim.Scenario> {
  const { name, origin, roles = { server: 'server' }, hasWorkaround, faults = {} } = bug;
  if (origin === 'gallery') {
    const gallery = (await import(`${dist.href}examples/09-bug-gallery/scenarios.js`)) as Record<string, Sim.Scenario>;
    return gallery[isFixed ? `${name}Fixed` : name]!;
  }
  const sim = (await import(`${dist.href}sim/user-index.js`)) as typeof Sim;
  const env = isFixed ? { FIXED: 1, PACKAGE: hasWorkaround ? './workaround.cjs' : `${name}-fixed` } : { PACKAGE: name };
  const folder = new URL(`../../../bench/bugs/programs/${name}/`, import.meta.url);
  const nodes = Object.entries({ ...roles, client: 'client' as const }).map(([id, role]) => ({
    id,
    role,
    program: 'main',
  }));
  return sim.scenario({
    name,
    programs: {
      main: (id) => [
        id === 'postgres' || id === 'redis' ? sim[id]() : sim.nodeProcess(new URL(`${id}.cjs`, folder), { env }),
      ],
    },
    setup: () => ({ nodes }),
    faults,
  });
}
