import { spawnSync } from 'node:child_process';

/** The exit code with which a program reports that it was skipped. Its standard error has the reason. */
export const SKIPPED_CODE = 77;

/** Skips the program on a machine without PostgreSQL or Redis. The build under test has no say in that. */
export function requireDatabases() {
  const has = (test) => spawnSync('sh', ['-c', test]).status === 0;
  if (
    has('command -v postgres || ls /usr/lib/postgresql/*/bin/postgres') &&
    has('command -v redis-server || command -v valkey-server')
  )
    return;
  console.error('PostgreSQL or Redis is not installed');
  process.exit(SKIPPED_CODE);
}
