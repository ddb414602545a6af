// Follows the commands that a Redis server runs, also within scripts. The server says which of them write.
//
// The rule: a command with keys needs nothing here, because its keys are compared. Any other command that writes or administers
// the server is *uncompared*, which fails the test. `WRITES_ALL_KEYS` and `HARMLESS` list the exceptions.
import type { Calls, Row } from '../change-log.js';
import { append } from '../../../../runtime/collections/lists.js';
import { decoded } from './members.js';
import { command } from './session.js';

/** As `COMMAND INFO` returns it. */
type Info = readonly [name: string, arity: number, flags: readonly string[], firstKey: number];

/** What the commands did since the last call of `take`. */
export interface Commands {
  /** The arguments of all commands that write. They include the written keys. */
  readonly written: ReadonlySet<string>;
  /** The arguments of all commands. */
  readonly named: ReadonlySet<string>;
  readonly hasWrittenAllKeys: boolean;
  readonly published: readonly Row[];
  /** The names of the uncompared commands, such as `CONFIG SET`. */
  readonly uncompared: readonly string[];
}

const WRITES_ALL_KEYS = /^(flushall|flushdb|swapdb)$/;
/** These count as administration, but change no data and no setting. */
const HARMLESS =
  /^(client|slowlog|latency|monitor|role|(bg|last)?save|bgrewriteaof|pfselftest)\b|\|(get|list|log|users|getuser|dryrun)$/;
const ESCAPES: Readonly<Record<string, string>> = { n: '\n', r: '\r', t: '\t', a: '\x07', b: '\b' };

export class CommandLog {
  private readonly infos = new Map<string, Info | undefined>();
  /**
   * How often each command had succeeded at the last `take`. `MONITOR` omits administrative commands, but these counts include
   * them.
   */
  private counts: ReadonlyMap<string, number> = new Map();
  /** By command: the arguments of each of its calls since the last `take`. */
  private readonly args = new Map<string, (readonly string[])[]>();
  private published: Row[] = [];

  *start(): Calls {
    yield* command(['MONITOR'], 'monitor');
    this.counts = yield* readCounts();
  }

  /** Takes a line of `MONITOR`, such as `1.5 [0 lua] "SET" "k" "v"`. */
  note(line: string, writtenMs: number): void {
    const [first = '', ...args] = (line.match(/"[^"\\]*(?:\\.[^"\\]*)*"/g) ?? []).map(unquoted);
    const name = first.toLowerCase();
    append(this.args, name, args);
    if (name !== 'publish' && name !== 'spublish') return;
    const [channel, payload] = args.map(decoded);
    this.published.push({ kind: 'message', name: `PUBLISH ${channel}`, value: { payload }, count: 1, writtenMs });
  }

  /**
   * Returns what the commands did since the last call. The server's counts say which commands ran, and `MONITOR` gave their
   * arguments.
   */
  *take(): Calls<Commands> {
    const counts = yield* readCounts();
    const called = [...counts.keys()].filter((name) => counts.get(name) !== (this.counts.get(name) ?? 0));
    this.counts = counts;
    for (const name of called) if (!this.infos.has(name)) this.infos.set(name, yield* infoOf(name));
    // `MONITOR` shows the subcommand of `xgroup|create` as an argument.
    const writers = called
      .filter((name) => this.infos.get(name)?.[2].includes('write'))
      .map((name) => name.replace(/\|.*/, ''));
    const argsOf = (names: readonly string[]): ReadonlySet<string> =>
      new Set(names.flatMap((name) => this.args.get(name)?.flat() ?? []));
    const commands = {
      written: argsOf(writers),
      named: argsOf([...this.args.keys()]),
      hasWrittenAllKeys: called.some((name) => WRITES_ALL_KEYS.test(name)),
      published: this.published,
      uncompared: called
        .filter((name) => isUncompared(name, this.infos.get(name)))
        .map((name) => name.replace('|', ' ').toUpperCase()),
    };
    this.args.clear();
    this.published = [];
    return commands;
  }
}

export function* infoOf(name: string): Calls<Info | undefined> {
  const [info] = yield* command<(Info | null)[]>(['COMMAND', 'INFO', name]);
  return info ?? undefined;
}

function isUncompared(name: string, info: Info | undefined): boolean {
  if (info === undefined) return true;
  const [, , flags, firstKey] = info;
  if (firstKey > 0 || flags.includes('movablekeys') || WRITES_ALL_KEYS.test(name) || HARMLESS.test(name)) return false;
  return flags.includes('write') || flags.includes('admin');
}

/** How often each command has succeeded. A subcommand has a name such as `config|set`. */
function* readCounts(): Calls<ReadonlyMap<string, number>> {
  const text = yield* command<string>(['INFO', 'commandstats']);
  const lines = [...text.matchAll(/^cmdstat_(.+?):calls=(\d+)(?:.*failed_calls=(\d+))?/gm)];
  return new Map(lines.map(([, name = '', calls, failed = 0]) => [name.toLowerCase(), Number(calls) - Number(failed)]));
}

function unquoted(word: string): string {
  return word
    .slice(1, -1)
    .replace(/\\(?:x(..)|(.))/g, (_, hex: string | undefined, letter: string) =>
      hex === undefined ? (ESCAPES[letter] ?? letter) : String.fromCharCode(Number.parseInt(hex, 16)),
    );
}
