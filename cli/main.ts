#!/usr/bin/env node
import { EXIT } from '../terminal/exit-code.js';
import { BUNDLED_COMMANDS, loadBundle } from './bundled-commands.js';
import type * as CommandLine from './command-line.js';

const args = process.argv.slice(2);

/**
 * Handles write errors on stdout and stderr. A closed pipe (for example `| head`) is not an error and leaves the exit
 * code unchanged. Any other stdout error, such as a full disk, means that results were lost, so the command must not
 * report success. Errors on stderr are ignored.
 */
function handleOutputErrors(): void {
  let lost: Error | undefined;
  process.stderr.on('error', () => undefined);
  process.stdout.on('error', (error: NodeJS.ErrnoException) => {
    if (error.code !== 'EPIPE') lost ??= error;
  });
  process.on('exit', () => {
    if (lost === undefined) return;
    console.error(`error: could not write the results to standard output: ${lost.message}`);
    if (process.exitCode === undefined || process.exitCode === EXIT.fine) process.exitCode = EXIT.wrongUse;
  });
}

/** Node's exit code when the event loop empties while a top-level await is pending. */
const NEVER_SETTLED = 13;

/** Without this message, a user module that never finishes loading would make the process exit silently. */
function reportUnsettledAwait(): void {
  if (process.exitCode !== NEVER_SETTLED) return;
  console.error(
    'error: a loaded module has a top-level await that never settles. Remove it from your scenario or model.',
  );
  process.exitCode = EXIT.wrongUse;
}

function loadBundled(): typeof CommandLine {
  // Each subcommand runs other functions, so each has its own cache.
  const words = args.slice(0, 2).filter((word) => /^[a-z][a-z-]*$/.test(word));
  const bundle = loadBundle(`${import.meta.dirname}/bundle/command-line.cjs`, words.join('-'));
  // A call that fails or prints help has compiled too little.
  if (!args.includes('--help') && !args.includes('-h')) {
    process.on('exit', (code) => {
      if (code === EXIT.fine) bundle.saveCache();
    });
  }
  return bundle.exports as typeof CommandLine;
}

// `orrery node` reloads its configuration on SIGHUP, but installs that handler only after its modules have loaded.
// Catch the signal until then, because by default it would terminate the process.
if (args[0] === 'node') (await import('../service/process/sighup.js')).holdHangUps();
process.on('exit', reportUnsettledAwait);
handleOutputErrors();
const { runCommandLine } = BUNDLED_COMMANDS.has(args[0]) ? loadBundled() : await import('./command-line.js');
await runCommandLine(args);
