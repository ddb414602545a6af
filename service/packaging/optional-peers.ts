import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { NodeSetupError } from '../../runtime/node/setup-error.js';
import { orUndefined } from '../../runtime/assert.js';
import { IS_BUNDLED, requireInstalled } from './package-files.js';

/**
 * The oldest supported release of each optional peer dependency, as `major.minor`. The ranges in package.json are all
 * `*`, because npm refuses to install Orrery next to a version that is out of range, even if the application never uses
 * that feature.
 */
export const OLDEST_SUPPORTED = Object.freeze({
  '@grpc/grpc-js': '1.14',
  '@opentelemetry/api': '1.0',
  '@opentelemetry/core': '3.0',
  '@opentelemetry/resources': '3.0',
  '@opentelemetry/sdk-node': '0.303',
  etcd3: '1.1',
  pg: '8.11',
  'prom-client': '15.1',
  protobufjs: '7.6',
});

export type OptionalPeer = keyof typeof OLDEST_SUPPORTED;

/**
 * Loads an optional peer dependency that `feature` needs. A newer major version is accepted if it has the
 * `neededExports`. Throws NodeSetupError with the install command if the package is missing, unsupported or fails to
 * load.
 */
export function loadPeer<Library extends object>(
  name: OptionalPeer,
  feature: string,
  neededExports: readonly (keyof Library & string)[],
  load: NodeJS.Require = requireInstalled,
): Library {
  const version = supportedVersion(name, feature, load);
  let library: Library;
  try {
    library = load(name) as Library;
  } catch (error) {
    const [reason] = String(error).split('\n');
    throw peerError(name, feature, `but version ${version} failed to load (${reason})`);
  }
  const missing = neededExports.find((key) => library[key] === undefined);
  if (missing === undefined) return library;
  throw peerError(name, feature, `but version ${version} is not supported: it does not export ${missing}`);
}

function supportedVersion(name: OptionalPeer, feature: string, load: NodeJS.Require): string {
  const version = installedVersion(name, load);
  if (version === undefined) {
    throw peerError(name, feature, `which is not installed${IS_BUNDLED ? ' next to the bundle' : ''}`);
  }
  const oldest = OLDEST_SUPPORTED[name];
  if (version.localeCompare(oldest, 'en', { numeric: true }) >= 0) return version;
  throw peerError(name, feature, `but version ${version} is not supported: the oldest supported version is ${oldest}`);
}

/** Reads the package's version from its package.json on disk, because `exports` may hide that file from `require`. */
function installedVersion(name: string, load: NodeJS.Require): string | undefined {
  const manifest = (load.resolve.paths(name) ?? [])
    .map((folder) => join(folder, name, 'package.json'))
    .find(existsSync);
  return orUndefined(
    () => (JSON.parse(readFileSync(manifest ?? load.resolve(`${name}/package.json`), 'utf8')) as Manifest).version,
  );
}

type Manifest = { readonly version: string };

function peerError(name: OptionalPeer, feature: string, problem: string): NodeSetupError {
  const [major] = OLDEST_SUPPORTED[name].split('.');
  return new NodeSetupError(`${feature} needs the package ${name}, ${problem}. Run: npm install ${name}@${major}`);
}
