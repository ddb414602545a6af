import type { RunningNode, WorkHost } from '../../runtime/node/index.js';
import type { NodeConfig } from '../config/config.js';
import type { FailureLog } from '../log/failure-log.js';
import type { Log } from '../log/log.js';
import type { StallTotal } from './attempt-timer.js';
import { WorkRouter } from './work-router.js';
import {
  FunctionExecutor,
  type DurableHost,
  type FunctionHost,
  type TaskFunction,
} from './function/function-executor.js';
import { traced } from './traced-executor.js';
import type { Executor } from './executor.js';
import type { ClusterLink } from './supervised-attempt.js';

export interface ExternalExecutors {
  create(host: WorkHost): ReadonlyMap<string, Executor>;
  started(node: RunningNode): void;
}

/** Loads the HTTP, gRPC, shell and script executors if the configuration enables any of them. */
export async function loadExternalExecutors(config: NodeConfig, log: Log): Promise<ExternalExecutors> {
  const { http, grpc, shell, interpreters } = config.executors;
  if (http.allow.length === 0 && grpc === undefined && !shell.enabled && interpreters === undefined)
    return { create: () => new Map(), started: () => undefined };
  const { externalExecutors } = await import('./external-executors.js');
  const { warnOfIgnoredHttpSettings } = await import('./http/http-settings.js');
  const instances = (await import('./http/service-executor.js')).instanceFinder();
  return {
    create: (host) => externalExecutors(config, host, instances.find),
    started(node) {
      warnOfIgnoredHttpSettings(config.executors, log);
      instances.started(node);
    },
  };
}

/** Creates a work router with the function executor and the `external` executors. */
export function routerOf(
  config: NodeConfig,
  functions: ReadonlyMap<string, TaskFunction>,
  host: WorkHost,
  failures: FailureLog,
  cluster: ClusterLink & Pick<FunctionHost, 'resultForm'> & Pick<DurableHost, 'journal'>,
  external: ReadonlyMap<string, Executor>,
  stalledMs: StallTotal,
): WorkRouter {
  const router = new WorkRouter(host.done, (work, reason) => failures.attemptFailed(work, reason), cluster, {
    stalledMs,
    abortGraceMs: config.abortGraceMs,
  });
  const register = (kind: string, executor: Executor): void => router.register(kind, traced(executor, config.node));
  const sinkUrl = config.sink ?? '';
  const functionHost: FunctionHost = {
    resultForm: () => cluster.resultForm?.(),
    resultNotKept: (work, reason) => failures.warn('result-not-kept', work, reason),
    durable: {
      journal: cluster.journal,
      abortGraceMs: config.abortGraceMs,
      stalledMs,
      warn: failures.warn.bind(failures),
    },
  };
  register('function', new FunctionExecutor(functions, sinkUrl, host.lamport, functionHost));
  for (const [kind, executor] of external) register(kind, executor);
  return router;
}
