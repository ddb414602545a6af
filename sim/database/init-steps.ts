// Validates the option `init` of `postgres` and `mysql`.
import type { ActorSpec } from '../../runtime/actor/actor.js';
import { validateOptionNames } from '../../runtime/parsing/did-you-mean.js';
import type { ProcessParams } from '../process/messages.js';
import { COMMAND_EXAMPLE, type CommandStep, type InitStep } from './params.js';

/** The project's own migration command. It runs once, outside the simulator, against a private server. */
export interface InitCommand {
  /** A shell command, such as `npm run migrate`. It finds the server in `DATABASE_URL` and the `PG…` or `MYSQL_…` variables. */
  readonly command: string;
  /** Files and folders, relative to `cwd`. The command runs again when their contents change. */
  readonly inputs: readonly (string | URL)[];
  /** The command's working directory. Default: the current one. */
  readonly cwd?: string | URL | undefined;
  /** More environment variables. In a URL or a `…HOST` variable, the node's name stands for the server. Default: none. */
  readonly env?: Readonly<Record<string, string | number | boolean | undefined>> | undefined;
  /** The command is killed after this many real milliseconds. Default 300,000. */
  readonly timeoutMs?: number | undefined;
  /** With false, the command can connect anywhere, including a real database that its configuration names. Default true. */
  readonly isolate?: boolean | undefined;
}

const COMMAND_OPTIONS = ['command', 'inputs', 'cwd', 'env', 'timeoutMs', 'isolate'];

export function isRecord(value: unknown): value is object {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

export function initStep(kind: string, given: string | URL | ActorSpec | InitCommand): InitStep {
  const text = stringOf(given);
  if (text !== undefined && /^(file:|\/(?!\*))/.test(text)) return { path: text };
  if (typeof given === 'string' && !/^(\.|\S*(\/\S*|\.sql)$)/.test(given)) return { sql: given };
  const program = (given as Partial<ActorSpec> | null)?.params as ProcessParams | null | undefined;
  if (program?.module !== undefined) return { program };
  if (isRecord(given) && text === undefined && program === undefined) return commandStep(kind, given as InitCommand);
  throw new TypeError(
    `${kind}() needs SQL, a file URL, a command or a nodeProcess for init, got ${JSON.stringify(text) ?? typeof given}; for a file or folder, use new URL('./schema.sql', import.meta.url)`,
  );
}

function stringOf(given: unknown): string | undefined {
  return typeof given === 'string' ? given : (given as Partial<URL> | null | undefined)?.href;
}

function commandStep(kind: string, given: InitCommand): CommandStep {
  const problem = validateOptionNames(given, COMMAND_OPTIONS);
  if (problem !== undefined) throw new TypeError(`${kind}(): init: ${problem}`);
  const expect = (isValid: boolean, option: string, expected: string): void => {
    if (!isValid) throw new TypeError(`${kind}() needs ${expected} for init.${option}; the form is ${COMMAND_EXAMPLE}`);
  };
  const isFilled = (value: unknown): boolean => Boolean(stringOf(value)?.trim()) && !String(value).includes('\0');
  const { command, inputs, cwd = '.', env = {}, timeoutMs = 300_000, isolate = true } = given;
  expect(typeof command === 'string' && isFilled(command), 'command', 'a shell command');
  expect(Array.isArray(inputs) && inputs.every(isFilled), 'inputs', 'a list of the files and folders that it reads');
  expect(isFilled(cwd), 'cwd', 'a path or a file URL');
  expect(Number.isFinite(timeoutMs) && timeoutMs > 0, 'timeoutMs', 'a positive number');
  expect(typeof isolate === 'boolean', 'isolate', 'true or false');
  expect(isRecord(env), 'env', 'an object');
  const variables = Object.entries(env).filter(([, value]) => value !== undefined);
  for (const [name, value] of variables)
    expect(/^[^=]+$/.test(name) && isFilled(`${name}=${value}`), 'env', 'names without "=", and no NUL characters');
  const folder = absolutePath('.', String(cwd));
  return {
    ...{ command, cwd: folder, timeoutMs, isolate },
    // A pattern stands for the whole folder in which it starts.
    inputs: inputs.map((input) => absolutePath(folder, String(input).replace(/[^/]*[*{].*/, ''))),
    env: Object.fromEntries(variables.map(([name, value]) => [name, String(value)])),
  };
}

function absolutePath(base: string, path: string): string {
  const plain = path.startsWith('file:') ? process.getBuiltinModule('node:url').fileURLToPath(path) : path;
  return process.getBuiltinModule('node:path').resolve(base, plain);
}
