#!/usr/bin/env node
import { statSync } from 'node:fs';
import { createRequire, enableCompileCache } from 'node:module';
import { EXIT } from '../terminal/exit-code.js';
import { BUNDLED_COMMANDS } from './bundled-commands.js';
import type * as CommandLine from './command-line.js';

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

function loadBundle(): typeof CommandLine {
  // The cache holds executable code, so it is next to the bundle and not in the shared temporary folder. Only the
  // package's owner writes it, because the owner could not delete a folder that root has made.
  const isOwner = statSync(import.meta.dirname).uid === (process.getuid?.() ?? 0);
  if (isOwner) enableCompileCache(`${import.meta.dirname}/bundle/cache`);
  return createRequire(import.meta.url)('./bundle/command-line.cjs') as typeof CommandLine;
}

// `orrery node` reloads its configuration on SIGHUP, but installs that handler only after its modules have loaded.
// Catch the signal until then, because by default it would terminate the process.
if (process.argv[2] === 'node') (await import('../service/process/sighup.js')).holdHangUps();
process.on('exit', reportUnsettledAwait);
handleOutputErrors();
const { runCommandLine } = BUNDLED_COMMANDS.has(process.argv[2]) ? loadBundle() : await import('./command-line.js');
await runCommandLine(process.argv.slice(2));
