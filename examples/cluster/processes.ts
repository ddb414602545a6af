import { execFileSync } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import { parse } from 'yaml';
import { ProcessGroup } from '../../testing/cluster/process-group.js';
import { until } from '../../testing/cluster/waiting.js';
import type { NodeStatus } from '../../service/status/node-status.js';

export { until };

const here = dirname(fileURLToPath(import.meta.url));
/** The build output directory and the repository root. */
export const dist = resolve(here, '../..');
export const top = dirname(dist);

export const NODES = ['n1', 'n2', 'n3'];
/** The number of tasks that a node runs concurrently. The number is small so that slower nodes also get tasks. */
export const SLOTS = 2;

/** The example's nodes, and its mock external service (the sink). */
export class Processes extends ProcessGroup {
  sinkUrl = '';

  pidOf(name: string): number {
    return this.processOf(name)?.pid ?? 0;
  }

  async startSink(): Promise<void> {
    this.startProgram('sink', [process.execPath, join(here, 'sink.js'), this.dataDirectory('sink'), '0']);
    this.sinkUrl = await until('the sink listens', 90_000, () => {
      this.#assertRunning('sink');
      return /^sink (\S+)$/m.exec(this.log('sink'))?.[1];
    });
  }

  /** Writes the example configurations with free ports and this folder. If `etcd` lists endpoints, the nodes use them. */
  async writeConfigs(etcd?: readonly string[], settings: object = {}): Promise<void> {
    const environment = { EFFECT: `${process.execPath} ${join(here, 'effect.js')}` };
    for (const [at, node] of NODES.entries()) {
      this.write(node, {
        ...(parse(readFileSync(join(top, `examples/cluster/${node}.yaml`), 'utf8')) as object),
        // Each node tries a different etcd member first.
        ...(etcd && { coordinator: 'etcd', etcd: { endpoints: [...etcd.slice(at), ...etcd.slice(0, at)] } }),
        tasks: undefined,
        dataDirectory: node,
        slots: SLOTS,
        sink: this.sinkUrl,
        executors: {
          functions: join(here, 'functions.js'),
          shell: { enabled: true, directory: this.folder, environment },
        },
      });
    }
    await this.link(NODES, settings);
  }

  /** @param build The `dist` directory of the build to run. Default: this build. */
  start(node: string, build = dist): void {
    // The checker needs every run in the journal. The first release, which has no `service` folder, rejects the option.
    this.amend(node, { journal: existsSync(join(build, 'service')) ? 'written' : undefined });
    this.startNode(node, join(build, 'cli/main.js'));
  }

  /** Runs `orrery` and returns its output. Rejects with the output if the exit code is not 0. */
  async outputOf(...args: readonly string[]): Promise<string> {
    const { code, stdout, stderr } = await this.orrery(...args);
    if (code !== 0) throw new Error(`orrery ${args.join(' ')} exited with ${code}: ${stdout}${stderr}`);
    return stdout;
  }

  async status(node: string): Promise<NodeStatus | undefined> {
    this.#assertRunning(node);
    return (await this.ask(node, { verb: 'status' }).catch(() => undefined)) as NodeStatus | undefined;
  }

  #assertRunning(name: string): void {
    if (this.processOf(name)?.isRunning !== true) throw new Error(`${name} has exited:\n${this.logTail(name)}`);
  }
}

/** The descendants of a process, according to `ps`. */
export function descendantsOf(pid: number): readonly number[] {
  const rows = processTable();
  const found = [pid];
  for (let i = 0; i < found.length; i++) {
    for (const { pid: child, parent } of rows) if (parent === found[i]) found.push(child);
  }
  return found.slice(1);
}

/** The processes in `pids` that are still running. Zombies do not count. */
export function stillRunning(pids: readonly number[]): readonly number[] {
  const running = new Set(processTable().flatMap(({ pid, state }) => (state.startsWith('Z') ? [] : [pid])));
  return pids.filter((pid) => running.has(pid));
}

function processTable(): readonly { readonly pid: number; readonly parent: number; readonly state: string }[] {
  const printed = execFileSync('ps', ['-A', '-o', 'pid=,ppid=,stat='], { encoding: 'utf8' });
  return printed
    .trim()
    .split('\n')
    .map((line) => line.trim().split(/\s+/))
    .map(([pid, parent, state = '']) => ({ pid: Number(pid), parent: Number(parent), state }));
}
