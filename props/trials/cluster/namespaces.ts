import { execFile, spawn, type ChildProcess } from 'node:child_process';
import { promisify } from 'node:util';
import { UsageError } from '../../../terminal/usage-error.js';
import { required } from '../../required.js';

/** A program and its arguments. */
export type CommandLine = readonly [string, ...string[]];

const COMMAND_MS = 30_000;

/**
 * An isolated network, with one network namespace per node and one for the router between them. All belong to a private
 * user namespace, so they need no privileges and disappear when their processes exit.
 */
export class Namespaces {
  /** The processes that keep the namespaces alive. See `#hold`. */
  readonly #holders: ChildProcess[] = [];
  readonly #pids = new Map<string, number>();
  /** `create` sets it before it returns the network. */
  #routerPid = 0;

  private constructor(private readonly nodes: readonly string[]) {}

  /** Rejects with a `UsageError` if namespaces cannot be created on this machine. */
  static async create(nodes: readonly string[]): Promise<Namespaces> {
    const network = new Namespaces(nodes);
    try {
      await network.#build();
      return network;
    } catch (error) {
      network.close();
      throw new UsageError(
        `partitions require network namespaces, which could not be created: ${(error as Error).message.trim()}. ` +
          'Use Linux with util-linux and iproute2, as a user who can run "unshare --map-root-user --net ip link".',
      );
    }
  }

  hostOf(node: string): string {
    return `${this.#subnetOf(node)}.2`;
  }

  /**
   * Wraps a command so that it runs in a node's namespace. The wrapper execs the command, so signals reach it directly.
   */
  within(node: string, command: CommandLine): CommandLine {
    return entering(required(this.#pids.get(node), `the namespace of ${node}`), command);
  }

  /**
   * Makes the router silently drop all packets between a node and the others given. Returns a function that heals the
   * partition.
   */
  async partition(node: string, others: readonly string[]): Promise<() => Promise<void>> {
    const host = this.hostOf(node);
    const ways = others
      .map((other) => this.hostOf(other))
      .flatMap((far) => [`from ${host} to ${far}`, `from ${far} to ${host}`]);
    const change = (verb: string): Promise<void> =>
      ip(
        this.#routerPid,
        ways.map((way) => `rule ${verb} ${way} blackhole`),
      );
    await change('add');
    return () => change('del');
  }

  close(): void {
    for (const holder of this.#holders) holder.kill('SIGKILL');
  }

  /**
   * Creates the router's namespace and each node's. Node N gets 10.0.N.2, with a veth link to the router at 10.0.N.1.
   */
  async #build(): Promise<void> {
    this.#routerPid = await this.#hold(['unshare', '--map-root-user', '--net', 'cat']);
    await run(entering(this.#routerPid, ['tee', '/proc/sys/net/ipv4/ip_forward']), '1');
    for (const node of this.nodes) {
      const pid = await this.#hold(entering(this.#routerPid, ['unshare', '--net', 'cat']));
      this.#pids.set(node, pid);
      const gateway = `${this.#subnetOf(node)}.1`;
      await ip(this.#routerPid, [
        `link add name to-${node} type veth peer name uplink netns ${pid}`,
        `address add ${gateway}/24 dev to-${node}`,
        `link set dev to-${node} up`,
      ]);
      await ip(pid, [
        'link set dev lo up',
        `address add ${this.hostOf(node)}/24 dev uplink`,
        'link set dev uplink up',
        `route add default via ${gateway}`,
      ]);
    }
  }

  /**
   * Starts a `cat` process in a new namespace and returns its pid. The namespace exists as long as `cat` runs, which is
   * at most until this process exits. The promise resolves when `cat` echoes a newline, which proves that the namespace
   * has been created.
   */
  #hold([program, ...args]: CommandLine): Promise<number> {
    const holder = spawn(program, args, { detached: true });
    this.#holders.push(holder);
    return new Promise((resolve, reject) => {
      let stderr = '';
      holder.stderr.on('data', (text: Buffer) => (stderr += text.toString()));
      holder.once('error', reject).once('close', () => reject(new Error(stderr)));
      holder.stdout.once('data', () => resolve(required(holder.pid, 'the pid')));
      holder.stdin.on('error', () => undefined).write('\n');
    });
  }

  #subnetOf(node: string): string {
    return `10.0.${this.nodes.indexOf(node) + 1}`;
  }
}

/** Wraps a command so that it runs in the user and network namespaces of the process `pid`. */
function entering(pid: number, command: CommandLine): CommandLine {
  return ['nsenter', '--target', String(pid), '--user', '--net', '--preserve-credentials', ...command];
}

function ip(pid: number, lines: readonly string[]): Promise<void> {
  return run(entering(pid, ['ip', '-batch', '-']), lines.join('\n'));
}

async function run([program, ...args]: CommandLine, input: string): Promise<void> {
  const running = promisify(execFile)(program, args, { timeout: COMMAND_MS });
  running.child.stdin?.on('error', () => undefined).end(`${input}\n`);
  await running;
}
