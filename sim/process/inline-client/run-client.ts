// Runs inside a simulated process. Loads a test file, and calls the client of one of its tests.
import { inspect } from 'node:util';
import type { LeftoverWork } from '../tracing/leftover-work.js';
import { withDiff } from './assertion-diff.js';
import type { ServersDefinition } from './servers-scenario.js';
import { loadDefinition, loadedAssertions } from './test-api.js';
import { requests, requireWorkloadRead } from './workload.js';

const exit = process.exit.bind(process);
const leftover = Reflect.get(globalThis, Symbol.for('orrery.leftover')) as LeftoverWork;

process.exit = (code = process.exitCode): never => {
  if (Number(code ?? 0) !== 0 || leftover.hasReturned) return exit(code);
  const error = new Error(
    'the client called process.exit() before its function returned, which could skip assertions; return instead',
  );
  // The client may catch the error.
  fail(error);
  throw error;
};
process.on('exit', (code) => {
  if (code === 0 && !leftover.hasReturned) process.exitCode = 1;
});
process.on('uncaughtExceptionMonitor', (error) => {
  const diff = error instanceof Error ? loadedAssertions()?.diffOf(error) : undefined;
  if (diff) Reflect.set(error, inspect.custom, () => withDiff(String(error.stack), diff));
});

/** Ends the process with an error. A handler that the test file or a logger has installed must not swallow it. */
function fail(error: unknown): void {
  process.removeAllListeners('uncaughtException');
  process.nextTick(() => {
    throw error;
  });
}

/**
 * Hands over to the work that the client has left behind. Node reports unhandled rejections in order, so this waits for
 * one of its own to learn of earlier ones. Waiting for an immediate would add a step to the run.
 */
function pass(): void {
  const last = new Error('the client has returned');
  const hadHandler = process.listenerCount('unhandledRejection') > 0;
  const hadExceptionHandler = process.listenerCount('uncaughtException') > 0;
  process.removeAllListeners('unhandledRejection').removeAllListeners('uncaughtException');
  process.on('unhandledRejection', (reason, promise) => {
    if (reason === last) {
      process.on('uncaughtException', (error) => {
        if (leftover.reportError(error, hadExceptionHandler)) throw error;
      });
      leftover.finish(() => exit());
    } else if (leftover.reportError(reason, hadHandler, promise) || !(hadHandler || leftover.hasReturned)) {
      process.removeAllListeners('uncaughtException');
      throw reason;
    }
  });
  process.nextTick(() => void Promise.reject(last));
}

try {
  const definition = await loadDefinition<ServersDefinition>();
  const hasExpect = /\bexpect\(/.test(String(definition.client));
  leftover.start(hasExpect ? () => loadedAssertions() !== undefined : undefined);
  await definition.client(requests() as AsyncIterable<never>);
  requireWorkloadRead();
  const unawaited = loadedAssertions()?.promises ?? [];
  while (unawaited.length > 0) await Promise.all(unawaited.splice(0));
  loadedAssertions()?.requireMatchers();
  pass();
} catch (error) {
  fail(error);
}
