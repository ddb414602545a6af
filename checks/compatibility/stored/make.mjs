// Writes the archive of a set that is listed in sets.mjs and has no archive yet.
//
//   node checks/compatibility/stored/make.mjs BUILT_CLONE_OF_THE_RELEASE 0.5.0/etcd
import { execFileSync } from 'node:child_process';
import { existsSync, mkdirSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { inKit } from '../support/files.mjs';
import { clockAt } from '../support/time-travel.mjs';
import { Workspace } from '../support/workspace.mjs';
import { saveEtcd, withServerOf } from './servers.mjs';
import { SETS } from './sets.mjs';

const [build, name] = process.argv.slice(2);
const set = SETS.find((one) => one.name === name);
if (set === undefined) throw new Error(`sets.mjs does not list ${name}`);
const [release, kind] = name.split('/');
const archiveOf = (folder) => inKit(`stored/${release}/${folder}.tar.gz`);
if (existsSync(archiveOf(kind))) throw new Error(`${archiveOf(kind)} exists, and an archive never changes`);

const workspace = new Workspace(build);
const parent = workspace.emptyFolder(release);
const [folder, backup] = [join(parent, kind), join(parent, 'backup')];
for (const path of [folder, backup]) mkdirSync(path);
await withServerOf(kind, folder, async (variables) => {
  for (const { time, command } of set.application.make(kind)) {
    const { status, stderr } = await workspace.run(command, folder, { ...variables, ...clockAt(time) });
    // An application kills itself to leave the data of a crash.
    if (status !== 0 && status !== 'SIGKILL')
      throw new Error(`${command[0]} ended with ${status} in ${folder}:\n${stderr}`);
  }
  if (kind === 'etcd') await saveEtcd(folder, variables);
});

// An application may also have written the set `backup`.
const made = readdirSync(backup).length > 0 && !existsSync(archiveOf('backup')) ? [kind, 'backup'] : [kind];
const excluded = ['*.yaml', '*.yaml.log', '.lock*', 'control.sock'].map((pattern) => `--exclude=${pattern}`);
for (const one of made) {
  execFileSync('tar', ['--owner=0', '--group=0', '--numeric-owner', ...excluded, '-czf', archiveOf(one), one], {
    cwd: parent,
  });
  console.log(`wrote ${archiveOf(one)}`);
}
workspace.remove();
