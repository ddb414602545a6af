import { spawnSync } from 'node:child_process';

/** The Debian package that provides each program. */
const PACKAGES = {
  etcd: 'etcd-server',
  haproxy: 'haproxy',
  nginx: 'nginx-light',
  openssl: 'openssl',
  prometheus: 'prometheus',
  promtool: 'prometheus',
} as const;

export type ProgramName = keyof typeof PACKAGES;

export function findMissingPrograms(...names: readonly ProgramName[]): readonly string[] {
  const missing = names.filter((name) => spawnSync('which', [name]).status !== 0);
  return missing.map((name) => `"${name}" is not installed; on Debian: apt-get install ${PACKAGES[name]}`);
}
