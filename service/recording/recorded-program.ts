import { createHash } from 'node:crypto';
import { readdirSync, readFileSync } from 'node:fs';
import type { ActorSpec } from '../../runtime/actor/actor.js';
import type { Plain } from '../../runtime/schema/data.js';
import { schedulerActors } from '../../scheduler/program.js';
import { storeUpgrader, UPGRADER_ACTOR } from '../../scheduler/upgrade/index.js';
import { relayActor } from '../archive/relay.js';
import { changeRelayActor } from '../backup/change-relay.js';
import { findPackageFile } from '../packaging/package-files.js';
import type { NodeConfig } from '../config/config.js';
import { isMember, membersOf } from '../config/topology.js';
import { coordinatorOf } from '../config/coordinators.js';
import type { NodeOptions } from '../../runtime/node/index.js';
import type { Log } from '../log/log.js';

/** The header of a node's recording: the parts of its configuration that determine its actors. */
export type RecordedProgram = Pick<NodeConfig, 'coordinator' | 'stores'> & {
  readonly name: typeof PROGRAM_NAME;
  readonly members: readonly string[];
  readonly isMember: boolean;
  /** Includes the defaults that depend on the machine, such as the capacity. */
  readonly coordinatorOptions: Plain;
  readonly codeHash: string;
};

const PROGRAM_NAME = 'orrery node';

function recordedProgramOf(config: NodeConfig, coordinatorOptions: Plain): RecordedProgram {
  return {
    name: PROGRAM_NAME,
    coordinator: config.coordinator,
    stores: config.stores,
    members: membersOf(config),
    isMember: isMember(config),
    coordinatorOptions,
    codeHash: hashActorCode(),
  };
}

export function isRecordedProgram(program: Plain): program is RecordedProgram {
  return (program as Partial<RecordedProgram> | null)?.name === PROGRAM_NAME;
}

/**
 * Lists the actors that a node with this configuration could run. Only their names and definitions matter, because
 * their parameters come from the recording.
 */
export function actorsOfProgram(node: string, program: RecordedProgram): readonly ActorSpec[] {
  const { storeActors, memberActors, guarantees } = coordinatorOf(program);
  const coordination = [node, program, program.coordinatorOptions] as const;
  return [
    ...(program.stores.includes(node) ? storeActors(...coordination) : []),
    ...(program.isMember
      ? [...memberActors(...coordination), changeRelayActor, relayActor, ...schedulerActors(guarantees)]
      : [{ name: UPGRADER_ACTOR, definition: storeUpgrader, params: null }]),
  ];
}

/** A hash of the actors' code. If a replay diverges, the hash shows whether the recorded node ran different code. */
export function hashActorCode(): string {
  const built = findPackageFile('dist/');
  if (built === undefined) return 'bundled';
  const hash = createHash('sha256');
  for (const name of ['runtime', 'protocols', 'scheduler']) {
    const folder = new URL(`${name}/`, built);
    const files = readdirSync(folder, { recursive: true, encoding: 'utf8' });
    for (const file of files.sort())
      if (/(?<!\.fixture)\.js$/.test(file)) hash.update(readFileSync(new URL(file, folder)));
  }
  return hash.digest('hex');
}

/** The runtime options for recording, if it is configured. Logs a warning about what a recording contains. */
export function recordingOptionsOf(
  config: NodeConfig,
  log: Log,
  coordinatorOptions: Plain,
): Pick<NodeOptions, 'recording'> {
  if (config.recording === undefined) return {};
  const { megabytes } = config.recording;
  log('warn', 'recording', { megabytes, holds: 'all inputs and results of tasks, secrets included' });
  return { recording: { maxBytes: megabytes * 1_000_000, program: recordedProgramOf(config, coordinatorOptions) } };
}
