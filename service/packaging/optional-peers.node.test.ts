import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { temporaryFolder } from '../../tasks/open-schedulers.fixture.js';
import { loadPeer, OLDEST_SUPPORTED, type OptionalPeer } from './optional-peers.js';

/** Installs a fake peer dependency with this version and source code in a new project, and loads it. */
function loadIn(name: OptionalPeer, version: string, code = 'exports.Client = 1'): object {
  const project = temporaryFolder();
  const folder = join(project, 'node_modules', name);
  mkdirSync(folder, { recursive: true });
  writeFileSync(join(folder, 'package.json'), JSON.stringify({ name, version, exports: './index.js' }));
  writeFileSync(join(folder, 'index.js'), code);
  return loadPeer<{ Client: number }>(name, 'the feature', ['Client'], createRequire(join(project, 'main.js')));
}

it('lets npm install Orrery next to any version of any peer', () => {
  const manifest = readFileSync(new URL('../../package.json', import.meta.url), 'utf8');
  const { peerDependencies } = JSON.parse(manifest) as { readonly peerDependencies: object };
  expect(peerDependencies).toEqual(
    Object.fromEntries([...Object.keys(OLDEST_SUPPORTED), 'vitest'].map((name) => [name, '*'])),
  );
});

it.each([
  ['prom-client', '15.1.0'],
  ['protobufjs', '7.10.0'],
  ['@grpc/grpc-js', '2.0.0-rc.1'],
] as const)('loads %s %s', (name, version) => {
  expect(loadIn(name, version)).toEqual({ Client: 1 });
});

it.each([
  ['prom-client', '9.1.1', undefined, 'the oldest supported version is 15.1. Run: npm install prom-client@15'],
  ['@grpc/grpc-js', '1.9.15', undefined, 'version 1.9.15 is not supported'],
  ['etcd3', '2.0.0', 'exports.Renamed = 1', 'version 2.0.0 is not supported: it does not export Client'],
  ['protobufjs', '9.0.0', 'throw new Error("needs Node 30")', 'version 9.0.0 failed to load (Error: needs Node 30)'],
] as const)('explains why %s %s cannot be used', (name, version, code, message) => {
  expect(() => loadIn(name, version, code)).toThrow(message);
});
