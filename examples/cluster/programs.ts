import { spawnSync } from 'node:child_process';

/** The packages of Debian that have the programs. */
const PACKAGES = { etcd: 'etcd-server', openssl: 'openssl', prometheus: 'prometheus', promtool: 'prometheus' } as const;

export type ProgramName = keyof typeof PACKAGES;

/** A sentence with the remedy for each of these programs that is not installed. */
export function findMissingPrograms(...names: readonly ProgramName[]): readonly string[] {
  const missing = names.filter((name) => spawnSync('which', [name]).status !== 0);
  return missing.map((name) => `there is no program "${name}"; on Debian: apt-get install ${PACKAGES[name]}`);
}
