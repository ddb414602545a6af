import type { ActorSpec } from '../../runtime/actor/actor.js';
import type { MachineActorDefinition } from '../world/host/machine.js';
import type { Searcher } from '../world/inputs/searched-run.js';
import { PROCESS_ACTOR } from '../process-nodes.js';
import { ProcessMessages, type ProcessParams } from './messages.js';
import { validateOptionNames } from '../../runtime/parsing/did-you-mean.js';

/** The options of `nodeProcess`. */
export interface NodeProcessOptions {
  /** The process's environment variables. The real environment is not inherited. Default: none. */
  readonly env?: Readonly<Record<string, string | number | boolean | undefined>> | undefined;
  /** The command-line arguments, which become `process.argv.slice(2)`. Default: none. */
  readonly args?: readonly string[] | undefined;
  /**
   * Starts the process again one second after it fails or is killed by a signal, as a process manager would. Without
   * this option, an uncaught error or a non-zero exit code fails the run. Default false.
   */
  readonly restart?: boolean | undefined;
  /**
   * Files and folders of the project that the process must not see, such as an `uploads` folder that a real run has left.
   * The paths are relative to the project's folder. Default: none.
   */
  readonly hiddenFiles?: readonly string[] | undefined;
  /**
   * Real files and folders outside the project that the process can read, such as `../../.env` in a monorepo. The paths
   * are absolute or relative to the project's folder. The real files never change. Default: none.
   */
  readonly extraFiles?: readonly string[] | undefined;
  /**
   * Modules to load instead of others, such as `{ sharp: './fake.js', './src/mailer.ts': './test/fake-mailer.ts' }`. Each
   * side is a package, a built-in module, a file URL or a path relative to the project's folder. It also applies to the
   * imports of packages. A replacement that imports the replaced module gets the original. Default: none.
   */
  readonly replaceModules?: Readonly<Record<string, string | URL>> | undefined;
}

const OPTION_NAMES = ['env', 'args', 'restart', 'hiddenFiles', 'extraFiles', 'replaceModules'];

/** Scenarios of actors never call this, so they do not pay for loading the simulated Node.js APIs or the search. */
function load(file: string): unknown {
  return process.getBuiltinModule('node:module').createRequire(import.meta.url)(file);
}

const definition: MachineActorDefinition & Searcher = {
  messages: ProcessMessages,
  init: () => null,
  on: {},
  start() {
    throw new Error('nodeProcess() runs only in the simulator; to deploy the program, start it with node');
  },
  search: (...args) => (load('./search-cache.js') as Searcher).search(...args),
  bindTo(host) {
    return (load('./machine.js') as Pick<MachineActorDefinition, 'bindTo'>).bindTo(host);
  },
};

/**
 * Runs an unmodified Node.js program as a simulated node. Return it from one of a scenario's `programs`. The program's
 * timers, clocks, randomness, sockets and files are simulated, and its modules are evaluated again at every start. The
 * node's id is its host name.
 *
 * @param module The main module (ESM, CommonJS or TypeScript), as `new URL('./server.js', import.meta.url)` or an
 * absolute path.
 * @throws TypeError if the module is a relative path or an option is unknown.
 */
export function nodeProcess(module: URL | string, options: NodeProcessOptions = {}): ActorSpec {
  if (!/^(file:|\/|[A-Za-z]:[\\/])/.test(String(module))) {
    throw new TypeError(
      `nodeProcess needs a file URL or an absolute path, got ${JSON.stringify(module)}; use new URL('./server.js', import.meta.url)`,
    );
  }
  const unknown = validateOptionNames(options, OPTION_NAMES);
  if (unknown !== undefined) throw new TypeError(`nodeProcess: ${unknown}`);
  const { env = {}, args = [], restart = false, hiddenFiles = [], extraFiles = [] } = options;
  const variables = Object.entries(env).flatMap(([name, value]) =>
    value === undefined ? [] : [[name, String(value)]],
  );
  const params: ProcessParams = {
    module: String(module),
    env: Object.fromEntries(variables) as Record<string, string>,
    args: args.map(String),
    restart,
    hiddenFiles: pathList('hiddenFiles', hiddenFiles),
    extraFiles: pathList('extraFiles', extraFiles),
    ...(options.replaceModules !== undefined && { replaceModules: moduleNames(options.replaceModules) }),
  };
  return { name: PROCESS_ACTOR, definition, params };
}

function pathList(option: string, paths: unknown): readonly string[] {
  if (Array.isArray(paths) && paths.every((path) => typeof path === 'string')) return [...paths];
  throw new TypeError(
    `nodeProcess needs an array of paths for ${option}, such as ['data'], got ${JSON.stringify(paths)}`,
  );
}

function moduleNames(given: unknown): Readonly<Record<string, string>> {
  const entries =
    typeof given === 'object' && given !== null && !Array.isArray(given) ? Object.entries(given) : undefined;
  const wrong = entries?.find(([, value]) => !(typeof value === 'string' ? value !== '' : value instanceof URL));
  if (entries !== undefined && wrong === undefined)
    return Object.fromEntries(entries.map(([name, value]) => [name, String(value)]));
  throw new TypeError(
    wrong === undefined
      ? `nodeProcess needs an object for replaceModules, such as { sharp: './fake.js' }, got ${JSON.stringify(given)}`
      : `nodeProcess needs a package name or a path for replaceModules['${wrong[0]}']; put the fake in a file, because each process loads its own copy`,
  );
}
