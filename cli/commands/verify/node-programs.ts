import { execFile } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { UsageError } from '../../../terminal/usage-error.js';

const run = promisify(execFile);

/** The oldest release that Orrery supports, and the newest. */
const VERSIONS = ['26.0.0', 'latest'] as const;
const INSTALL_TIMEOUT_MS = 600_000;

export interface NodeProgram {
  readonly path: string;
  readonly version: string;
}

/**
 * Runs each executable to read its version.
 * @throws UsageError if one cannot be run.
 */
export async function readVersions(paths: readonly string[]): Promise<readonly NodeProgram[]> {
  const programs: NodeProgram[] = [];
  for (const path of paths) {
    try {
      const { stdout } = await run(path, ['--version'], { timeout: 30_000 });
      programs.push({ path, version: stdout.trim() });
    } catch (error) {
      throw new UsageError(`--nodes: cannot run ${path}: ${(error as Error).message.split('\n', 1)[0]}`);
    }
  }
  return programs;
}

/**
 * Installs the oldest supported and the newest Node from the npm registry into a folder that is removed when the process exits.
 * @returns The paths of the executables.
 */
export async function fetchNodes(): Promise<readonly string[]> {
  const isWindows = process.platform === 'win32';
  const platform = `${isWindows ? 'win' : process.platform}-${process.arch}`;
  const system = platform === 'darwin-arm64' ? `bin-${platform}` : platform;
  const folder = mkdtempSync(join(tmpdir(), 'orrery-nodes-'));
  process.once('exit', () => rmSync(folder, { recursive: true, force: true }));
  const packages = VERSIONS.map((version) => `node-${version}@npm:node-${system}@${version}`);
  const args = ['install', '--prefix', '.', '--no-audit', '--no-fund', '--ignore-scripts', ...packages];
  try {
    // On Windows, npm is a batch file.
    await run('npm', args, { cwd: folder, shell: isWindows, timeout: INSTALL_TIMEOUT_MS });
  } catch (error) {
    throw new UsageError(
      `--fetch: npm could not install ${packages.join(' ')}: ${(error as Error).message.slice(-500)}. Use --nodes to specify local executables instead.`,
    );
  }
  return VERSIONS.map((version) => join(folder, 'node_modules', `node-${version}`, 'bin', 'node'));
}
