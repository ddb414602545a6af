import { existsSync } from 'node:fs';
import { createRequire } from 'node:module';
import { dirname, resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import type { ActorSpec } from '../../../runtime/actor/actor.js';
import { orUndefined } from '../../../runtime/assert.js';
import { validateOptionNames } from '../../../runtime/parsing/did-you-mean.js';
import { isArbitrary, type Arbitrary } from '../../arbitrary-workload.js';
import { DEFAULT_DURATIONS, scenario, type NodeDefinition, type ScenarioDefinition } from '../../define-scenario.js';
import { PROCESS_ACTOR } from '../../process-nodes.js';
import { clientsFinish } from '../../properties/clients-finish.js';
import type { Scenario } from '../../scenario.js';
import type { WorkItem } from '../../setup.js';
import { validateAccept } from '../../usage/findings.js';
import { isDatabase } from '../../world/host/machine.js';
import { nodeProcess, type NodeProcessOptions } from '../node-process.js';

/** A server of `simulateServers`. */
export interface ServerOptions extends NodeProcessOptions {
  /** The main module, as a path relative to the test file or as a file URL. */
  readonly module: string | URL;
  /** How many copies run behind the server's host name, from 1 to 100. Each new connection goes to one of them. Default 1. */
  readonly replicas?: number;
  /** A `sink` never crashes, so a fake service can keep its data in memory. Default `server`. */
  readonly role?: 'server' | 'store' | 'sink';
}

/** A value in the `workload` of `simulateServers`. Its other fields can be any plain data. */
export interface TimedRequest {
  /** When the client gets the request, in milliseconds since the start of the run. */
  readonly atMs: number;
}

/** The servers and the client of `simulateServers`. */
export interface ServersDefinition<Request extends TimedRequest = TimedRequest> extends Pick<
  ScenarioDefinition,
  'faults' | 'faultMs' | 'healMs' | 'latencyMs' | 'properties' | 'accept'
> {
  /** The servers by host name. A path or URL stands for `{ module }`. A database is `postgres()`, `mysql()` or `redis()`. */
  readonly servers: Readonly<Record<string, string | URL | ServerOptions | ActorSpec>>;
  /** A fast-check arbitrary of the client's requests. Minimising a failure removes and shrinks them. Default: none. */
  readonly workload?: Arbitrary<readonly Request[]>;
  /**
   * Runs as a simulated process in every seed. The seed fails if it throws or does not finish.
   * @param requests Yields each request of `workload` at its time, and ends after the last one.
   */
  readonly client: (requests: AsyncIterable<Request>) => unknown;
}

export interface TestPlace {
  readonly file: string;
  readonly test: string;
  /** Selects among the file's tests with that name, counting from 0. */
  readonly index: number;
}

export const CLIENT = 'client';
const REPLICAS_MAX = 100;
const NAME_LENGTH_MAX = 60;
/** A client does not need these, and would load them again for every seed. */
const TEST_MODULES = ['vitest', 'orrery/vitest', 'orrery/sim', 'orrery/props', 'orrery/hunt', 'orrery/testing'];
const EXPECTED_WORKLOAD =
  'workload: expected a fast-check arbitrary of requests that have a time, such as fc.array(fc.record({ atMs: fc.nat(3000) }))';

const OPTIONS = [
  'servers',
  'client',
  'workload',
  'operations',
  'faults',
  'faultMs',
  'healMs',
  'latencyMs',
  'properties',
  'seeds',
  'plan',
  'accept',
  'failOnWarnings',
  'shrinkRuns',
  'timeoutMs',
  'out',
];

/** @throws TypeError if a test with a client has an unknown option, or an invalid `accept`. */
export function validateServersOptions(definition: ServersDefinition): void {
  const problem = validateOptionNames(definition, OPTIONS) ?? validateAccept(definition.accept);
  if (problem !== undefined) throw new TypeError(`simulateServers: ${problem}`);
}

/** @throws TypeError if the definition is invalid. */
export function serversScenario(place: TestPlace, definition: ServersDefinition): Scenario {
  const { servers, client, properties, faults, faultMs, healMs, latencyMs, accept } = definition;
  if (typeof client !== 'function') throw new TypeError('client: expected a function, such as async () => { … }');
  if (definition.workload !== undefined && !isArbitrary(definition.workload)) throw new TypeError(EXPECTED_WORKLOAD);
  const workload = definition.workload?.map((requests) => workItemsOf(requests, definition)) ?? [];
  const { name, programs, nodes } = serversCluster(place, servers, {
    client: new URL('./run-client.js', import.meta.url),
  });
  const given = Object.entries({ faults, faultMs, healMs, latencyMs, accept }).filter(
    ([, value]) => value !== undefined,
  );
  return scenario({
    name,
    programs,
    setup: () => ({ nodes, workload }),
    properties: { ...properties, eventually: { clientsFinish, ...properties?.eventually } },
    ...Object.fromEntries(given),
  });
}

function workItemsOf(
  requests: readonly TimedRequest[],
  { faultMs = DEFAULT_DURATIONS.faultMs, healMs = DEFAULT_DURATIONS.healMs }: ServersDefinition,
): readonly WorkItem[] {
  if (!Array.isArray(requests) || requests.some((request?: TimedRequest) => typeof request?.atMs !== 'number'))
    throw new TypeError(EXPECTED_WORKLOAD);
  // A correct client would still be waiting for a later request, or for its response, when the run ends.
  const latestMs = faultMs + healMs / 2;
  const late = requests.find(({ atMs }: TimedRequest) => atMs > latestMs) as TimedRequest | undefined;
  if (late !== undefined)
    throw new RangeError(
      `workload: atMs is ${late.atMs}, but at most ${latestMs} leaves the client time to finish; raise faultMs`,
    );
  const to = `${CLIENT}/${PROCESS_ACTOR}`;
  return requests.map((request: TimedRequest) => ({
    atMs: request.atMs,
    to,
    message: { type: 'message', value: { ...request } },
  }));
}

/** @param preloads The modules that run before the test file in the client, and before the main module in each sink. */
export function serversCluster(
  place: TestPlace,
  servers: ServersDefinition['servers'],
  preloads: { readonly client: URL; readonly sink?: URL },
): Pick<Scenario, 'name' | 'programs'> & { readonly nodes: readonly NodeDefinition[] } {
  if (typeof servers !== 'object' || servers === null || Array.isArray(servers))
    throw new TypeError("servers: expected modules by host name, such as { api: './server.js' }");
  const programs: Record<string, () => ActorSpec[]> = {};
  const nodes = Object.entries(servers).flatMap(([name, given]): NodeDefinition[] => {
    if (name === CLIENT) throw new TypeError(`servers.${CLIENT}: the client has this host name; choose another`);
    if (isDatabase(given)) {
      programs[name] = () => [given];
      return [{ id: name }];
    }
    const server: ServerOptions = typeof given === 'string' || given instanceof URL ? { module: given } : { ...given };
    const { module, replicas = 1, role = 'server', ...options } = server;
    if (!Number.isInteger(replicas) || replicas < 1 || replicas > REPLICAS_MAX)
      throw new TypeError(`servers.${name}.replicas: expected an integer from 1 to ${REPLICAS_MAX}, got ${replicas}`);
    if (role === 'sink' && preloads.sink !== undefined)
      options.env = {
        ...options.env,
        NODE_OPTIONS: `--import ${preloads.sink.href} ${options.env?.['NODE_OPTIONS'] ?? ''}`,
      };
    const spec = nodeProcess(mainFileOf(name, module, place.file), options);
    programs[name] = () => [spec];
    if (replicas === 1) return [{ id: name, role }];
    return Array.from({ length: replicas }, (_, index) => ({
      id: `${name}-${index + 1}`,
      program: name,
      role,
      hostName: name,
    }));
  });
  const replicated = [...new Set(nodes.flatMap(({ hostName }) => hostName ?? []))];
  programs[CLIENT] = () => [clientProcess(place, preloads.client, replicated)];
  const name = (place.test.toLowerCase().match(/[a-z\d]+/g) ?? ['test']).join('-').slice(0, NAME_LENGTH_MAX);
  return { name, programs, nodes: [...nodes, { id: CLIENT, role: 'client' }] };
}

function mainFileOf(name: string, module: unknown, testFile: string): string {
  if (typeof module !== 'string' && !(module instanceof URL))
    throw new TypeError(`servers.${name}.module: expected a path, such as './server.js'`);
  const file = String(module).startsWith('file:') ? fileURLToPath(module) : resolve(dirname(testFile), String(module));
  if ([file, file.replace(/js$/, 'ts')].some((path) => existsSync(path))) return file;
  throw new TypeError(
    `servers.${name}: ${file} does not exist; give a path with its extension, relative to the test file`,
  );
}

/** The client's process loads the test file again, so the function finds its imports and variables, fresh for every seed. */
function clientProcess({ file, test, index }: TestPlace, preload: URL, replicated: readonly string[]): ActorSpec {
  const standIn = new URL('./test-modules.cjs', import.meta.url);
  const vitest = orUndefined(() => createRequire(file).resolve('vitest/package.json'));
  return nodeProcess(file, {
    env: {
      NODE_OPTIONS: `--import ${preload.href}`,
      NO_COLOR: '1',
      ORRERY_TEST: JSON.stringify({ file, test, index, vitest, replicated }),
    },
    replaceModules: Object.fromEntries(TEST_MODULES.map((name) => [name, standIn])),
  });
}
