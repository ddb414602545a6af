import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import type { WorkHost } from '../../runtime/node/index.js';
import type { NodeConfig } from '../config/config.js';
import type { FailureLog } from '../log/failure-log.js';
import { ServiceExecutor, type InstanceFinder } from './http/service-executor.js';
import type { StallTotal } from './attempt-timer.js';
import { WorkRouter } from './work-router.js';
import { FunctionExecutor, type FunctionHost, type TaskFunction } from './function/function-executor.js';
import { HttpExecutor } from './http/http-executor.js';
import { proxiesOf } from './http/http-proxy.js';
import { ShellExecutor } from './shell/shell-executor.js';
import { traced } from './traced-executor.js';
import { GrpcExecutor } from './grpc/grpc-executor.js';
import type { Executor } from './executor.js';
import { ScriptExecutor } from './shell/script-executor.js';
import type { ClusterLink } from './supervised-attempt.js';

/** Creates a work router with the executors that the node's configuration enables. */
export function routerOf(
  config: NodeConfig,
  functions: ReadonlyMap<string, TaskFunction>,
  host: WorkHost,
  failures: FailureLog,
  cluster: ClusterLink & Pick<FunctionHost, 'keepsTypes'>,
  findInstances: InstanceFinder,
  stalledMs: StallTotal,
): WorkRouter {
  const router = new WorkRouter(host.done, (work, reason) => failures.attemptFailed(work, reason), cluster, {
    stalledMs,
    abortGraceMs: config.abortGraceMs,
  });
  const register = (kind: string, executor: Executor): void => router.register(kind, traced(executor, config.node));
  const sinkUrl = config.sink ?? '';
  const functionHost: FunctionHost = {
    keepsTypes: () => cluster.keepsTypes(),
    resultNotKept: (work, reason) => failures.resultNotKept(work, reason),
  };
  register('function', new FunctionExecutor(functions, sinkUrl, host.lamport, functionHost));
  const { allow, maxOutputBytes, useEnvProxy } = config.executors.http;
  if (allow.length > 0) {
    const findProxy = proxiesOf(useEnvProxy === true ? process.env : {});
    register('http', new ServiceExecutor(new HttpExecutor({ allow, maxOutputBytes, findProxy }), findInstances));
  }
  const { grpc, interpreters } = config.executors;
  if (grpc !== undefined) register('grpc', new GrpcExecutor(grpc));
  const { enabled, directory = config.dataDirectory, ...shell } = config.executors.shell;
  if (enabled || interpreters !== undefined) mkdirSync(directory, { recursive: true });
  const inherited = shell.inherit.flatMap((name) => {
    const value = process.env[name];
    return value === undefined ? [] : [[name, value] as const];
  });
  const executor = new ShellExecutor({
    directory,
    environment: { ...Object.fromEntries(inherited), ...shell.environment },
    maxOutputBytes: shell.maxOutputBytes,
    killGraceMs: shell.killGraceMs,
    sinkUrl,
    lamport: host.lamport,
  });
  if (enabled) register('shell', executor);
  const scripts = join(config.dataDirectory, 'running-scripts');
  if (interpreters !== undefined) register('script', new ScriptExecutor(interpreters, scripts, executor));
  return router;
}
