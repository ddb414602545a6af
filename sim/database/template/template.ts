// A template is the data folder from which every seed starts: a server that ran `init` and was shut down cleanly.
import type { NodePlan } from '../../setup.js';
import type { Installation } from '../engines/engine.js';
import type { DatabaseParams } from '../params.js';
import type { Image } from '../server/data-folder.js';
import { Lockstep } from '../server/lockstep.js';
import { nativeBuildName } from '../server/native-build.js';
import { ServerError } from '../server/server.js';
import { cachedImage, stampOf } from './cache.js';
import { digestOfInputs } from './command-inputs.js';
import { runMigrationCommand } from './migration-command.js';
import { runMigrationProgram } from './migration-program.js';
import { runMysqlScript } from './mysql-scripts.js';
import { requireDeterminism, requireDynamicLinking } from './self-test.js';
import { runScript, scriptsAt } from './sql-scripts.js';

/** Raise it when a change to this code alters templates, so that cached ones are built again. */
const TEMPLATE_VERSION = 4;
/** Migration programs get seeds that no hunt reaches. A run with the same seed would draw their UUIDs again. */
const FIRST_INIT_SEED = 2 ** 52;
const LOADED_MAX = 4;

/** The templates that this thread used last, oldest first. */
const loaded = new Map<string, Image>();
/** Failures are not cached on disk, because their fix may be outside the inputs, such as installing the tool. */
const failedCommands = new Map<string, { readonly digest: string; readonly error: ServerError }>();

export function templateOf(installation: Installation, params: DatabaseParams, node: NodePlan): Image {
  const { binary, version } = installation;
  const { user, database, init, settings, port } = params;
  const commands = init.filter((step) => 'command' in step);
  // An artifact stores the setup, and its params reach the function that calls `postgres`.
  if (commands.length > 0 && hasString(node.params))
    throw new ServerError(
      'a node with an init command cannot have strings in its params, because an artifact could change the command through them; write those values in programs instead',
    );
  const address = init.some((step) => 'program' in step || 'command' in step) ? [node.id, node.hostName, port] : [];
  const key = JSON.stringify([binary, user, database, init, settings, address]);
  let image = loaded.get(key);
  if (image === undefined) {
    const serverKey = [TEMPLATE_VERSION, nativeBuildName(), binary, version, stampOf(binary)];
    const build = (inputs: Set<string>): Image => {
      const empty = cachedImage(serverKey, () => createEmpty(installation, params));
      return withServer(installation, params, (server) => initialise(server, empty, node, inputs));
    };
    const digestOf = (): string => commands.map(digestOfInputs).join();
    const failed = failedCommands.get(key);
    if (failed !== undefined && failed.digest === digestOf()) throw failed.error;
    try {
      image = cachedImage([serverKey, key], build, digestOf);
    } catch (error) {
      if (commands.length > 0 && error instanceof ServerError) failedCommands.set(key, { digest: digestOf(), error });
      throw error;
    }
  }
  loaded.delete(key);
  loaded.set(key, image);
  if (loaded.size > LOADED_MAX) loaded.delete(loaded.keys().next().value!);
  return image;
}

function hasString(value: unknown): boolean {
  return typeof value === 'object' && value !== null ? Object.values(value).some(hasString) : typeof value === 'string';
}

function withServer(installation: Installation, params: DatabaseParams, use: (server: Lockstep) => Image): Image {
  const server = new Lockstep(installation, params, true);
  try {
    return use(server);
  } finally {
    server.release();
  }
}

/** The result is cached, so each build of a server is tested once. */
function createEmpty(installation: Installation, params: DatabaseParams): Image {
  const { engine } = installation;
  requireDynamicLinking(installation);
  // An empty SQL server has a database that is named after it, and PostgreSQL has such a user too.
  return withServer(installation, { ...params, user: params.kind, database: params.kind, settings: {} }, (server) => {
    server.data.restore(new Map());
    engine.createData?.(installation.binary, server.data.path);
    if (engine.bootstrap !== undefined) {
      engine.bootstrap(server.connect(), installation.binary);
      server.shutDown();
    }
    const empty = server.data.capture();
    requireDeterminism(server, empty);
    return empty;
  });
}

function initialise(server: Lockstep, empty: Image, node: NodePlan, inputs: Set<string>): Image {
  const { init } = server.params;
  server.data.restore(empty);
  const channel = server.connect();
  server.installation.engine.sql?.createDatabase(channel, server.params);
  for (const [index, step] of init.entries()) {
    if ('program' in step) runMigrationProgram(server, step.program, node, FIRST_INIT_SEED + index, inputs);
    else if ('command' in step) runMigrationCommand(server, step, node);
    else {
      const scripts = 'sql' in step ? [{ name: 'its SQL', sql: step.sql }] : scriptsAt(step.path, inputs);
      for (const script of scripts) (server.params.kind === 'mysql' ? runMysqlScript : runScript)(server, script);
    }
  }
  server.shutDown();
  return server.data.capture();
}
