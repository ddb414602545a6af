import { spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { runHere } from './command-line.fixture.js';

const MAIN = resolve('dist/cli/main.js');

export interface Ended {
  readonly code: number | null;
  readonly out: string;
  readonly err: string;
}

/** A temporary project folder in which tests write single-node scenarios and run `orrery`. */
export class UserProject {
  readonly folder = mkdtempSync(join(tmpdir(), 'orrery-project-'));

  orrery(...args: readonly string[]): Ended {
    return this.run(process.execPath, MAIN, ...args);
  }

  /** Like `orrery`, but in this process, which saves loading the simulator. */
  async orreryHere(...args: readonly string[]): Promise<Ended> {
    const { code, stdout, stderr } = await runHere(this.folder, ...args);
    return { code, out: stdout, err: stderr };
  }

  /** Runs a shell command line in which `orrery` is defined. */
  shell(line: string): Ended {
    return this.run('sh', '-c', `orrery() { "${process.execPath}" "${MAIN}" "$@"; }; ${line}`);
  }

  write(name: string, text: string): string {
    writeFileSync(join(this.folder, name), text);
    return `./${name}`;
  }

  /**
   * Writes a scenario whose only actor receives three messages, with `n` from 1 to 3.
   * @param handler The source of the message handler.
   * @param more The source of extra scenario fields, such as `properties`.
   */
  scenario(
    file: string,
    handler: string,
    { name = file, top = '', more = 'properties: {},' }: { name?: string; top?: string; more?: string } = {},
  ): string {
    return this.write(
      `${file}.ts`,
      `import { actor, messages, t } from 'orrery';
import { scenario } from 'orrery/sim';
${top}
const Steps = messages('steps', { go: { n: t.int } });
const walker = actor(Steps, { init: () => ({}), on: { go(context, state, { n }) { void n; ${handler} } } });
export const mine = scenario({
  name: ${JSON.stringify(name)},
  programs: { node: () => [{ name: 'a', definition: walker, params: null }] },
  setup: () => ({
    nodes: [{ id: 'n1', program: 'node', params: null, role: 'server' }],
    workload: [1, 2, 3].map((n) => ({ atMs: 10 * n, to: 'n1/a', message: { type: 'go', n } })),
  }),
  faultMs: 100,
  healMs: 100,
  faults: 'none',
  ${more}
});
`,
    );
  }

  remove(): void {
    rmSync(this.folder, { recursive: true, force: true });
  }

  private run(command: string, ...args: readonly string[]): Ended {
    const options = { cwd: this.folder, encoding: 'utf8' as const, timeout: 90_000, maxBuffer: 1 << 26 };
    const { status, stdout, stderr } = spawnSync(command, args, options);
    return { code: status, out: stdout, err: stderr };
  }
}
