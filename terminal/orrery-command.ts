import { realpathSync } from 'node:fs';
import { dirname, isAbsolute, relative, resolve, sep } from 'node:path';
import { fileURLToPath } from 'node:url';
import { orUndefined } from '../runtime/assert.js';

/**
 * Returns the shell command for invoking this CLI from the current folder. It is `npx orrery` in a clone or in a
 * project that depends on Orrery. It is `orrery` for a global install. Otherwise it is `node` with the file's path.
 */
export function orreryCommand(calledAs: string | undefined = process.argv[1], cwd: string = process.cwd()): string {
  const called = calledAs ?? '';
  if (/[\\/]node_modules[\\/]\.bin[\\/]orrery$/.test(called)) return 'npx orrery';
  if (/[\\/]bin[\\/]orrery$/.test(called)) return 'orrery';
  const main = /[\\/]cli[\\/]main\.js$/.test(called)
    ? resolve(cwd, called)
    : fileURLToPath(new URL('../cli/main.js', import.meta.url));
  if (isWithin(projectOf(main), cwd)) return 'npx orrery';
  return `node ${quoted(shortest(main, cwd))}`;
}

/**
 * Returns the project that the file `main` belongs to. If the file is inside node_modules, that is the project
 * containing node_modules. Otherwise it is the Orrery repository.
 */
function projectOf(main: string): string {
  const [outer, ...rest] = main.split(`${sep}node_modules${sep}`);
  return rest.length > 0 && outer !== undefined ? outer : dirname(dirname(dirname(main)));
}

function isWithin(folder: string, path: string): boolean {
  const from = relative(real(folder), real(path));
  // On Windows, there is no relative path to another drive.
  if (isAbsolute(from)) return false;
  return from === '' || (from !== '..' && !from.startsWith(`..${sep}`) && !from.includes('node_modules'));
}

function real(path: string): string {
  return orUndefined(() => realpathSync(path)) ?? resolve(path);
}

/**
 * Returns the path relative to the current folder. For a path outside that folder, returns the absolute path if it is
 * shorter.
 */
export function shortest(path: string, cwd: string = process.cwd()): string {
  const fromHere = relative(cwd, path);
  return fromHere.startsWith('..') && fromHere.length > path.length ? path : fromHere;
}

/** Quotes a string as one shell argument, if needed. On Windows, the shell is PowerShell. */
export function quoted(word: string): string {
  if (process.platform !== 'win32') return /^[\w@%+=:,./-]+$/.test(word) ? word : `'${word.replaceAll("'", `'\\''`)}'`;
  if (/^[\w+=:./-]+$/.test(word)) return word;
  // Double quotes also work in cmd.exe and Git Bash. PowerShell reads typographic quotes like plain ones.
  return /["“”„$`%!]|\\$/.test(word) ? `'${word.replace(/['‘’‚‛]/g, '$&$&')}'` : `"${word}"`;
}

/** Returns a command line that sets an environment variable for one command. The value must need no escaping. */
export function withVariable(name: string, value: string, command: string): string {
  return process.platform === 'win32'
    ? `$env:${name}='${value}'; ${command}; $env:${name}=$null`
    : `${name}=${value} ${command}`;
}
