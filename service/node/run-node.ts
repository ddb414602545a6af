import { drainRunner } from '../scheduler/draining.js';
import { isMember, readConfig } from './config.js';
import { lineLog, type Log } from './log.js';
import { OrphanCollector } from './orphans.js';
import { startConfiguredNode } from './configured-node.js';
import { surviveUserErrors } from './stray-errors.js';
import { hasTerminal } from './terminal.js';

/** How long a shutdown may take, besides the draining, before the process ends regardless. */
const SHUTDOWN_MS = 10_000;

/**
 * Runs a node until it is told to end (SIGTERM, SIGINT; a second one ends it at once) or cannot go on. SIGHUP makes it take up changed certificates. Answers
 * the exit code: 0 after a shutdown that was asked for, 1 otherwise. Rejects where the configuration cannot be used.
 */
export async function runNode(configFile: string): Promise<number> {
  const config = readConfig(configFile);
  const log = lineLog(config.node);
  outliveReaders();
  const exit = process.exit.bind(process);
  surviveUserErrors({ log, stopAtOnce: () => exit(1) });
  new OrphanCollector(log).start();
  // Only those have a runner to whom a dispatcher gives work.
  const drainMs = isMember(config) && config.coordinator !== 'gossip' ? 1000 * config.drainSeconds : 0;
  const halt = new AbortController();
  let resolveEnded = (): void => undefined;
  const ended = new Promise<void>((resolve) => (resolveEnded = resolve));
  const end = (): void => {
    resolveEnded();
    setTimeout(() => exit(1), SHUTDOWN_MS + (halt.signal.aborted ? 0 : drainMs)).unref();
  };
  // Before a module of functions can have listeners of its own.
  endOnSignals(log, { end, endAtOnce: () => exit(130) });
  const running = await startConfiguredNode(config, {
    log,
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
  const beganInTerminal = hasTerminal();
  process.on('SIGHUP', () => {
    // A terminal that is closed says the same as somebody who wants changed files to count.
    if (beganInTerminal && !hasTerminal()) return end();
    log('info', 'reloading', { signal: 'SIGHUP' });
    running.reload();
  });
  await ended;
  await drainRunner(running.node, drainMs, halt.signal);
  const code = halt.signal.aborted ? 1 : 0;
  await running.stop();
  log('info', 'stopped');
  return code;
}

/** What functions print is no result of the node: it goes on where nobody reads it any more. */
function outliveReaders(): void {
  process.stdout.removeAllListeners('error').on('error', () => undefined);
}

/** A module of functions may have listeners for the same signals; these come first. */
function endOnSignals(log: Log, { end, endAtOnce }: Readonly<Record<'end' | 'endAtOnce', () => void>>): void {
  const signals = ['SIGTERM', 'SIGINT'] as const;
  const stop = (signal: string): void => {
    log('info', 'stopping', { signal });
    for (const next of signals) process.prependOnceListener(next, endAtOnce);
    end();
  };
  for (const signal of signals) process.once(signal, () => stop(signal));
}
