import { setTimeout } from '../../runtime/node/real-time.js';
import { drainRunner } from '../lifecycle/shutdown.js';
import { readConfig, type NodeConfig } from '../config/config.js';
import { isMember, workerActorOf } from '../config/topology.js';
import { holdHangUps } from '../process/sighup.js';
import { reduceFullCollections } from '../process/heap-growth.js';
import { lineLog, type Log } from '../log/log.js';
import { OrphanCollector } from '../process/orphans.js';
import { startConfiguredNode, type ConfiguredNode } from './configured-node.js';
import { surviveUserErrors } from '../process/stray-errors.js';
import { findLeaks } from '../../runtime/node/index.js';
import { endOnSignals } from '../process/stop-signals.js';

/** How long shutdown may take, in addition to draining, before the process exits anyway. */
const SHUTDOWN_MS = 10_000;
/** The exit code that asks a process manager for a restart: EX_TEMPFAIL of sysexits.h. */
const RESTART_WANTED = 75;

/**
 * Runs a node until it halts or gets SIGTERM or SIGINT. A second signal exits immediately, and SIGHUP reloads the
 * configuration. Resolves with the exit code: 0 after a requested shutdown, 75 if a `healing` rule wants a restart, and
 * otherwise 1. Rejects if the configuration is unusable.
 */
export async function runNode(configFile: string): Promise<number> {
  const onHangUp = holdHangUps();
  let config = readConfig(configFile);
  const log = lineLog(config.node);
  ignoreStdoutErrors();
  reduceFullCollections();
  const exit = process.exit.bind(process);
  surviveUserErrors({ log, exitNow: () => exit(1) });
  new OrphanCollector(log).start();
  const drains = isMember(config);
  const { killGraceMs } = config.executors.shell;
  let code = 0;
  const drainMs = (): number => (drains ? 1000 * config.drainSeconds : 0);
  const halt = new AbortController();
  let resolveEnded = (): void => undefined;
  const ended = new Promise<void>((resolve) => (resolveEnded = resolve));
  const end = (): void => {
    resolveEnded();
    setTimeout(() => exit(1), SHUTDOWN_MS + (halt.signal.aborted ? 0 : drainMs() + killGraceMs)).unref();
  };
  // Install the signal handlers before the user's module of task functions can add its own.
  endOnSignals(log, { end, endAtOnce: () => exit(130) });
  const running = await startConfiguredNode(config, {
    log,
    restart() {
      code = RESTART_WANTED;
      end();
    },
    halted(reason) {
      log('error', 'halted', { reason });
      halt.abort();
      end();
    },
  });
  log('info', 'started', {
    incarnation: running.node.incarnation,
    listen: `${config.listen.host}:${running.node.port}`,
    coordinator: config.coordinator,
  });
  onHangUp((isTerminalClosed) => {
    // SIGHUP means either that the terminal was closed, or that the operator wants a reload.
    if (isTerminalClosed) return end();
    log('info', 'reloading', { signal: 'SIGHUP' });
    config = reload(running, configFile, log) ?? config;
  });
  await ended;
  await drainRunner(running.node, workerActorOf(config), drainMs(), halt.signal);
  if (halt.signal.aborted) code = 1;
  await running.stop();
  log('info', 'stopped');
  return code;
}

/** Returns the new configuration, or undefined if it was rejected. */
function reload(running: ConfiguredNode, file: string, log: Log): NodeConfig | undefined {
  try {
    const config = readConfig(file);
    const { taken, needRestart } = running.reload(config);
    if (needRestart.length > 0) log('warn', 'restart-needed', { fields: needRestart });
    log('info', 'configuration-taken', { fields: taken });
    return config;
  } catch (error) {
    const remedy = 'nothing has changed; correct the file, and send SIGHUP again';
    log('error', 'configuration-not-taken', { reason: (error as Error).message, remedy });
    return undefined;
  }
}

/** Only task functions write to stdout, so a closed pipe must not stop the node. */
function ignoreStdoutErrors(): void {
  process.stdout.removeAllListeners('error').on('error', () => undefined);
}

const FRAMES_LOGGED = 3;

/** Like `runNode`, but afterwards logs any leaked handles that would keep the process alive. */
export async function runNodeAndLogLeaks(configFile: string): Promise<number> {
  const log = lineLog(readConfig(configFile).node);
  let code = 1;
  const left = await findLeaks(async () => (code = await runNode(configFile)));
  const leaks = left.filter(({ holdsProcess }) => holdsProcess);
  for (const { kind, what, madeAt } of leaks)
    log('warn', 'leak', { kind, what, madeAt: madeAt.slice(0, FRAMES_LOGGED) });
  log('info', 'leaks-counted', { count: leaks.length });
  return code;
}
