// What the end of a run takes from its databases.
import type { ObservedRecord } from '../../runtime/actor/observation.js';
import type { AccessLog } from '../races/access/access.js';
import type { DatabaseQuery, Violation } from '../properties/property.js';
import type { RunResult } from '../run.js';
import type { Setup } from '../setup.js';
import type { ConnectionProblems, FinalDatabase } from './host/machine.js';
import type { UsedNames } from './report.js';

export type DatabaseAt = (nodeIndex: number) => FinalDatabase | undefined;

const MONGODB = Object.freeze({
  port: 27_017,
  failure: /\bMongo(ose)?(ServerSelection|Network\w*)Error\b|\b_mongodb\._tcp\b/,
  advice:
    'MongoDB cannot be simulated, only PostgreSQL, MySQL and Redis; use replaceModules to fake the module that uses it',
});

const SQLITE = Object.freeze({
  failure: /node:sqlite cannot be simulated|native addon \S+ of the package \S*(sqlite|libsql)/,
  advice: 'native SQLite is not supported, so configure your service for postgres() or mysql() if you can',
});

export function queryOf({ nodes }: Setup, databaseAt: DatabaseAt): DatabaseQuery {
  const run: DatabaseQuery = (node, statement, parameters = []) => {
    const database = databaseAt(nodes.findIndex(({ id }) => id === node));
    if (database !== undefined) return database.query(statement, parameters);
    const known = nodes.filter((_, index) => databaseAt(index) !== undefined).map(({ id }) => id);
    throw new TypeError(
      `query() needs the id of a postgres(), mysql() or redis() node first, got ${JSON.stringify(node)}; this run has ${known.join(', ') || 'none'}`,
    );
  };
  return function query(...args) {
    try {
      return run(...args);
    } catch (error) {
      // The report of a broken property names the top frame, which should be the user's call.
      (Error as { captureStackTrace?(error: unknown, above: unknown): void }).captureStackTrace?.(error, query);
      throw error;
    }
  };
}

export function withAdvice(
  violations: readonly Violation[],
  setup: Setup,
  final: { readonly database: DatabaseAt; usedNames(): readonly UsedNames[] },
): readonly Violation[] {
  const [first, ...others] = violations;
  if (first === undefined || first.propertyError !== undefined) return violations;
  const reported = final.usedNames().flatMap(({ connectionProblems }) => connectionProblems);
  const advice = adviceOf(setup, (index) => final.database(index), reported);
  const limits = [MONGODB, SQLITE].filter(({ failure }) => failure.test(first.message)).map((limit) => limit.advice);
  return [{ ...first, message: [first.message, ...new Set([...advice, ...limits])].join('; ') }, ...others];
}

/** Says how to correct the addresses and logins that have failed. */
export function adviceOf(
  { nodes }: Setup,
  databaseAt: DatabaseAt,
  reported: readonly ConnectionProblems[],
): readonly string[] {
  const problems = nodes.flatMap(({ id }) => reported.find(({ node }) => node === id) ?? []);
  const attempts = problems.flatMap(({ localhostAttempts }) => localhostAttempts);
  return [
    ...nodes.flatMap((_, index) => databaseAt(index)?.advice(attempts) ?? []),
    ...(attempts.some(({ port }) => port === MONGODB.port) ? [MONGODB.advice] : []),
    // Replicas would repeat each other.
    ...problems.flatMap(({ unserved }) => unserved ?? []).slice(0, 1),
  ];
}

export function recordingsOf({ nodes }: Setup, databaseAt: DatabaseAt): Pick<RunResult, 'recordings'> {
  const entries = nodes.flatMap(({ id }, index) => {
    const recording = databaseAt(index)?.recording();
    return recording === undefined ? [] : [[id, recording] as const];
  });
  return entries.length === 0 ? {} : { recordings: Object.fromEntries(entries) };
}

export function accessLogOf(
  { nodes }: Setup,
  databaseAt: DatabaseAt,
  records: readonly ObservedRecord[],
): AccessLog | undefined {
  const found = nodes.flatMap(({ id }, index) => {
    const database = databaseAt(index);
    return database === undefined ? [] : { id, database };
  });
  return found[0]?.database.accessLog(records, new Map(found.map(({ id, database }) => [id, database.facts()])));
}
