import { dirname, isAbsolute, resolve } from 'node:path';
import { readSource, valueOf } from '../parsing/source-text.js';
import type { NodeConfig } from './config.js';
import { MAX_CONFIG_BYTES } from './defaults.js';
import { parseEndpoint } from './endpoint-text.js';
import { ENVIRONMENT } from './environment-source.js';

/** The settings that say where a node and its peers are. */
export type NodeLocation = Pick<NodeConfig, 'dataDirectory' | 'node' | 'listen' | 'peers'>;

/**
 * Reads the settings that a client of a running node needs. Loading the schema of the others would take longer than the
 * rest of a command. If one of these is invalid, throws FileFaultsError with every error of the configuration.
 */
export async function readLocation(file: string): Promise<NodeLocation> {
  const location = file === ENVIRONMENT ? undefined : locationIn(file);
  return location ?? (await import('./config.js')).readConfig(file);
}

function locationIn(file: string): NodeLocation | undefined {
  const settings = Object(valueOf(file, readSource(file, MAX_CONFIG_BYTES))) as Readonly<Record<string, unknown>>;
  const { dataDirectory, node, peers = {} } = settings;
  if (!isGiven(dataDirectory) || !isGiven(node) || typeof peers !== 'object' || peers === null) return undefined;
  const listen = endpointOf(settings['listen']);
  const addresses = Object.entries(peers).map(([id, text]) => [id, endpointOf(text)] as const);
  if (listen === undefined || addresses.some(([, address]) => address === undefined)) return undefined;
  return {
    dataDirectory: isAbsolute(dataDirectory) ? dataDirectory : resolve(dirname(file), dataDirectory),
    node,
    listen,
    peers: Object.fromEntries(addresses) as NodeLocation['peers'],
  };
}

function isGiven(value: unknown): value is string {
  return typeof value === 'string' && value !== '';
}

function endpointOf(value: unknown): NodeLocation['listen'] | undefined {
  return typeof value === 'string' ? parseEndpoint(value) : undefined;
}
