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
  let resolveEnded: (code: number) => void = () => undefined;
  const ended = new Promise<number>((resolve) => (resolveEnded = resolve));
  const end = (code: number): void => {
    resolveEnded(code);
    setTimeout(() => exit(1), SHUTDOWN_MS + (code === 0 ? drainMs : 0)).unref();
  };
  // Before a module of functions can have listeners of its own.
  endOnSignals(log, { end: () => end(0), endAtOnce: () => exit(130) });
  const running = await startConfiguredNode(config, {
    log,
    halted(reason) {
      log('error', 'halted', { reason });
      end(1);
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
    if (beganInTerminal && !hasTerminal()) return end(0);
    log('info', 'reloading', { signal: 'SIGHUP' });
    running.reload();
  });
  const code = await ended;
  if (code === 0) await drainRunner(running.node, drainMs);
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
  for (const signal of ['SIGTERM', 'SIGINT'] as const) {
    const stop = (): void => {
      log('info', 'stopping', { signal });
      process.prependOnceListener(signal, endAtOnce);
      end();
    };
    process.once(signal, stop);
  }
}
