import type { LocalhostAttempt } from '../../world/host/machine.js';

const LOOPBACK = /^(localhost|127\.[\d.]+|0\.0\.0\.0|\[?::1\]?)$/i;
const DATABASES = [
  { kind: 'postgres', usualPort: 5432, scheme: /^postgres(ql)?:$/, name: /PG|POSTGRES|DB|DATABASE|TYPEORM/ },
  { kind: 'mysql', usualPort: 3306, scheme: /^(mysql2?|mariadb):$/, name: /MYSQL|MARIA/ },
  { kind: 'redis', usualPort: 6379, scheme: /^(redis|valkey)s?:$/, name: /REDIS|VALKEY/ },
] as const;

/** Finds the variables that name a port on localhost. Their values may hold passwords, and are left out. */
export function localhostAttempt(node: string, port: number, env: NodeJS.ProcessEnv): LocalhostAttempt {
  const variables: Record<string, 'url' | 'host' | 'port'> = {};
  let named: (typeof DATABASES)[number] | undefined;
  for (const [name, value = ''] of Object.entries(env).filter(([each]) => /^\w+$/.test(each))) {
    const url = URL.canParse(value) ? new URL(value) : undefined;
    if (!LOOPBACK.test(url?.hostname ?? value)) continue;
    const portName = name.replace(/HOST(NAME)?$/, 'PORT');
    const database = DATABASES.findLast((each) => (url ? each.scheme.test(url.protocol) : each.name.test(name)));
    if (Number((url ? url.port : env[portName]) || database?.usualPort) !== port) continue;
    named ??= database;
    variables[name] = url ? 'url' : 'host';
    if (url === undefined && portName in env) variables[portName] = 'port';
  }
  return { node, port, variables, kind: (named ?? DATABASES.find(({ usualPort }) => usualPort === port))?.kind };
}
