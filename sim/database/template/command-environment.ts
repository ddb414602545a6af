import { homedir } from 'node:os';
import { delimiter, dirname, join } from 'node:path';
import type { NodePlan } from '../../setup.js';
import { ENGINES } from '../engines/installation.js';
import type { CommandStep, DatabaseParams } from '../params.js';

const HOST = '127.0.0.1';

interface Place {
  readonly params: DatabaseParams;
  readonly node: NodePlan;
  /** The real port of the private server. */
  readonly port: number;
  /** An empty folder. */
  readonly home: string;
}

/** The command gets none of the developer's credentials: no inherited variables, and no `~/.pgpass`. */
export function commandEnvironment(step: CommandStep, place: Place): Record<string, string> {
  const { params, port, home } = place;
  const { PATH = '/usr/bin:/bin', COREPACK_HOME, XDG_CACHE_HOME = join(homedir(), '.cache') } = process.env;
  const [user, database] = [params.user, params.database].map(encodeURIComponent);
  return {
    // Node's own folder comes before the shims of version managers, which need the real home folder.
    PATH: [join(step.cwd, 'node_modules/.bin'), dirname(process.execPath), PATH].join(delimiter),
    ...{ HOME: home, TMPDIR: home, TZ: 'UTC', LANG: 'C.UTF-8' },
    COREPACK_HOME: COREPACK_HOME ?? join(XDG_CACHE_HOME, 'node/corepack'),
    ...{ npm_config_offline: String(step.isolate), npm_config_update_notifier: 'false' },
    DATABASE_URL: `${params.kind}://${user}:unused@${HOST}:${port}/${database}`,
    ...ENGINES[params.kind].sql?.commandVariables(params, HOST, port),
    ...withRealAddress(step, place),
  };
}

/** Replaces the node's simulated address, so that the command can share its `env` with the application. */
function withRealAddress({ env, isolate }: CommandStep, { node, port }: Place): Record<string, string> {
  const isNode = (host: string): boolean => host === node.id || host === node.hostName;
  const addresses: Record<string, string> = {};
  for (const [name, value] of Object.entries(env)) {
    const [, before, host = '', after = ''] =
      /^([\w:+]+:\/\/(?:[^/]*@)?)([^:/?]+)(?::\d+)?([/?].*)?$/.exec(value) ?? [];
    if (isNode(host)) addresses[name] = `${before}${HOST}:${port}${after}`;
    const portName = name.replace(/HOST(NAME)?$/, 'PORT');
    // Without isolation, a command that reads no port would take 127.0.0.1 to the developer's own server.
    if (portName !== name && isNode(value) && (isolate || portName in env))
      Object.assign(addresses, { [name]: HOST, [portName]: String(port) });
  }
  return { ...env, ...addresses };
}
