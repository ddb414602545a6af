import { constants } from 'node:os';
import { networkInterfaces } from '../addresses.js';
import type { Process } from '../process.js';
import { Locale } from '../isolation/locale.js';
import { patchedModule, refusedFunction, type Exports } from '../host/host-modules.js';

const MEMORY_BYTES = 8 * 1024 * 1024 * 1024;
const CORES = 2;
const hostNavigator = navigator;
export const HOME = '/home/node';

/** The signals that a process can receive, with Linux's numbers for those that Windows lacks. */
export const SIGNALS: Readonly<Record<string, number | undefined>> = {
  ...{ SIGQUIT: 3, SIGUSR1: 10, SIGUSR2: 12, SIGPIPE: 13, SIGALRM: 14, SIGCHLD: 17, SIGCONT: 18, SIGURG: 23 },
  ...(constants.signals as object),
};

/** `node:os` describes the same small machine on every host. */
export function osModule({ system, params }: Process): Exports {
  const core = (): object => ({
    model: 'simulated',
    speed: 3000,
    times: { user: 0, nice: 0, sys: 0, idle: 0, irq: 0 },
  });
  return patchedModule('os', {
    EOL: '\n',
    hostname: () => system.host.node,
    uptime: () => system.nowUs / 1e6,
    release: () => '6.0.0',
    version: () => 'simulated',
    cpus: () => Array.from({ length: CORES }, core),
    availableParallelism: () => CORES,
    loadavg: () => [0, 0, 0],
    totalmem: () => MEMORY_BYTES,
    freemem: () => MEMORY_BYTES / 2,
    homedir: () => params.env['HOME'] ?? HOME,
    tmpdir: () => params.env['TMPDIR'] ?? '/tmp',
    userInfo: () => ({ uid: 1000, gid: 1000, username: 'node', homedir: HOME, shell: null }),
    networkInterfaces: () => networkInterfaces(system.host),
    getPriority: () => 0,
    setPriority: () => undefined,
  });
}

export function createNavigator(process: Process): object {
  const { language } = process.local(Locale);
  const refused = (method: string): object =>
    refusedFunction(process, `navigator.locks.${method}()`, 'use a lock from a package, such as async-mutex');
  return {
    ...{ hardwareConcurrency: CORES, language, languages: [language] },
    ...{ platform: hostNavigator.platform, userAgent: hostNavigator.userAgent },
    locks: { request: refused('request'), query: refused('query') },
  };
}
