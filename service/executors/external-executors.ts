import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { assert } from '../../runtime/assert.js';
import type { WorkHost } from '../../runtime/node/index.js';
import type { NodeConfig } from '../config/config.js';
import { findDataIn } from '../config/data-folders.js';
import type { Executor } from './executor.js';
import { GrpcExecutor } from './grpc/grpc-executor.js';
import { HttpExecutor } from './http/http-executor.js';
import { proxiesOf } from './http/http-proxy.js';
import { ServiceExecutor, type InstanceFinder } from './http/service-executor.js';
import { ScriptExecutor } from './shell/script-executor.js';
import { ShellExecutor } from './shell/shell-executor.js';

/** Creates the configured executors whose work runs outside this process, by kind. */
export function externalExecutors(
  config: Pick<NodeConfig, 'executors' | 'dataDirectory' | 'archive' | 'sink'>,
  host: Pick<WorkHost, 'lamport'>,
  findInstances: InstanceFinder,
): ReadonlyMap<string, Executor> {
  const executors = new Map<string, Executor>();
  const { allow, maxOutputBytes, useEnvProxy } = config.executors.http;
  if (allow.length > 0) {
    const findProxy = proxiesOf(useEnvProxy === true ? process.env : {});
    executors.set('http', new ServiceExecutor(new HttpExecutor({ allow, maxOutputBytes, findProxy }), findInstances));
  }
  const { grpc, interpreters } = config.executors;
  if (grpc !== undefined) executors.set('grpc', new GrpcExecutor(grpc));
  const { enabled, directory, ...shell } = config.executors.shell;
  assert(directory !== undefined, 'reading a configuration fills in the directory');
  if (enabled || interpreters !== undefined) mkdirSync(directory, { recursive: true });
  const inherited = shell.inherit.flatMap((name) => {
    const value = process.env[name];
    return value === undefined ? [] : [[name, value] as const];
  });
  const executor = new ShellExecutor({
    directory,
    validateDirectory: (cwd) => findDataIn(cwd, config),
    environment: { ...Object.fromEntries(inherited), ...shell.environment },
    maxOutputBytes: shell.maxOutputBytes,
    killGraceMs: shell.killGraceMs,
    sinkUrl: config.sink ?? '',
    lamport: host.lamport,
  });
  if (enabled) executors.set('shell', executor);
  const scripts = join(config.dataDirectory, 'running-scripts');
  if (interpreters !== undefined) executors.set('script', new ScriptExecutor(interpreters, scripts, executor));
  return executors;
}
