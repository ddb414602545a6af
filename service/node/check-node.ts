import { accessSync, constants, existsSync, statSync } from 'node:fs';
import { dirname } from 'node:path';
import { createCalendar } from '../../runtime/node/calendar.js';
import { NodeSetupError } from '../../runtime/node/index.js';
import { loadPostgresql } from '../archive/database/postgresql.js';
import { CertificateFiles } from '../certificates/certificate-files.js';
import { readConfig, type NodeConfig } from '../config/config.js';
import { isMember } from '../config/topology.js';
import { controlPath } from '../control/control-path.js';
import { readDefinitionsFile } from '../definitions/definitions-file.js';
import { etcdOptionsOf } from '../etcd/etcd-part.js';
import { GrpcExecutor } from '../executors/grpc/grpc-executor.js';
import { warnOfIgnoredHttpSettings } from '../executors/http/http-settings.js';
import { Tokens } from '../http/access/tokens.js';
import type { Log } from '../log/log.js';
import { recordedCoordinatorPart } from '../membership/recorded-coordinator.js';
import { loadLibraries } from '../packaging/grpc-libraries.js';
import { FileFaultsError } from '../parsing/yaml-text.js';
import { HealingPart } from '../self-healing/healing-part.js';
import { Recoveries } from '../status/recoveries.js';
import { loadCoordinator, memberPart } from './coordination-parts.js';

/**
 * Validates a configuration and the files that it names, and returns the errors. Warnings go to `log`. Writes no file,
 * opens no socket and runs none of the user's code, so it is safe while the node is running. Throws FileFaultsError if
 * the configuration file itself is invalid.
 */
export async function checkNode(configFile: string, log: Log): Promise<readonly string[]> {
  const config = readConfig(configFile);
  const { dataDirectory, tls, http, etcd, executors } = config;
  const coordinator = await loadCoordinator(config);
  warnOfIgnoredHttpSettings(executors, log);
  // Each component validates its settings when it is created, and has no effect until it is started.
  const checks = [
    () => requireWritable(dataDirectory),
    () => controlPath(dataDirectory),
    () => recordedCoordinatorPart(config),
    () => isMember(config) && memberPart(coordinator, config),
    () => new HealingPart(config, { log, restart: () => undefined, recoveries: new Recoveries() }),
    () => tls && new CertificateFiles('tls', tls, log).check(),
    () => http?.tls && new CertificateFiles('http.tls', http.tls, log).check(),
    () => http && new Tokens(http, log),
    () => http?.grpcPort !== undefined && loadLibraries(),
    () => config.archive?.url !== undefined && loadPostgresql(),
    () => etcd && etcdOptionsOf(etcd),
    () => executors.grpc && new GrpcExecutor(executors.grpc),
    () => requireModule('executors.functions', executors.functions),
    () => requireModule('executors.threads', executors.threads?.module),
    () => checkTasks(config),
  ];
  return checks.flatMap((check) => {
    try {
      check();
      return [];
    } catch (error) {
      if (error instanceof NodeSetupError || error instanceof FileFaultsError) return error.message;
      throw error;
    }
  });
}

function checkTasks({ tasks }: NodeConfig): void {
  if (tasks === undefined) return;
  readDefinitionsFile(tasks.file, createCalendar(), { mayBeEmpty: true });
}

/** The node creates a missing directory, so this checks the nearest ancestor that exists. */
function requireWritable(directory: string): void {
  let existing = directory;
  while (!existsSync(existing) && existing !== dirname(existing)) existing = dirname(existing);
  if (isAccessible(existing, constants.W_OK | constants.X_OK)) return;
  throw new NodeSetupError(
    `dataDirectory: this user cannot write to ${existing}; change its permissions, or run the check as the node's user`,
  );
}

/** The module is not imported, because its top-level code could have side effects. */
function requireModule(field: string, file: string | undefined): void {
  if (file === undefined || (isAccessible(file, constants.R_OK) && statSync(file).isFile())) return;
  throw new NodeSetupError(`${field}: ${file} is not a readable file; correct the path or its permissions`);
}

function isAccessible(path: string, mode: number): boolean {
  try {
    accessSync(path, mode);
    return true;
  } catch {
    return false;
  }
}
