import { execSync } from 'node:child_process';
import { existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { homedir } from 'node:os';
import { join } from 'node:path';
import type { Application } from './list.js';

/** Outside the repository, so that an application cannot find Orrery's development packages or tsconfig.json. */
const PROJECTS = join(homedir(), '.cache', 'orrery-applications');

const COMMAND_TIMEOUT_MS = 1_800_000;
const ENV = {
  DO_NOT_TRACK: '1',
  CHECKPOINT_DISABLE: '1',
  npm_config_audit: 'false',
  npm_config_fund: 'false',
  npm_config_ignore_scripts: 'true',
  npm_config_prefer_offline: 'true',
  npm_config_update_notifier: 'false',
  npm_config_yes: 'true',
};

/** Installs the application, unless the same commands have already done so. Returns its folder. */
export function install({ name, install: commands }: Application): string {
  const folder = join(PROJECTS, name);
  const record = `${folder}.installed`;
  const script = commands.join('\n');
  if (existsSync(folder) && existsSync(record) && readFileSync(record, 'utf8') === script) return folder;
  console.error(`${name}: installing in ${folder}`);
  for (const path of [record, folder]) rmSync(path, { recursive: true, force: true });
  mkdirSync(folder, { recursive: true });
  for (const command of commands)
    execSync(command, { cwd: folder, env: { ...process.env, ...ENV }, stdio: 'pipe', timeout: COMMAND_TIMEOUT_MS });
  writeFileSync(record, script);
  return folder;
}
