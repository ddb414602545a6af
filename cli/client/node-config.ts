import { existsSync, writeFileSync } from 'node:fs';
import { ENVIRONMENT, hasNodeVariables } from '../../service/config/environment-source.js';

/** The default node configuration file for every command. */
const FILE = 'orrery.yaml';

/** Returns the configuration file in the current folder, or else the environment if it configures a node. */
export function configHere(): string | undefined {
  return existsSync(FILE) ? FILE : hasNodeVariables() ? ENVIRONMENT : undefined;
}

/** Like `configHere`, but without a configuration, creates a file for a single-node cluster. */
export function ownConfig(mayRunCommands: boolean): { readonly file: string; readonly isNew: boolean } {
  const file = configHere();
  if (file !== undefined) return { file, isNew: false };
  const shell = 'executors: { shell: { enabled: true, directory: . } }';
  const lines = [
    '# A single-node cluster. See "orrery node --help" for a multi-node example.',
    'node: n1',
    'cluster: single',
    'listen: 127.0.0.1:0',
    'coordinator: raft',
    'dataDirectory: orrery-data',
    '# Allows tasks to run shell commands, with the permissions of the user who runs the node:',
    mayRunCommands ? shell : `# ${shell}`,
  ];
  writeFileSync(FILE, `${lines.join('\n')}\n`, { flag: 'wx' });
  return { file: FILE, isNew: true };
}
