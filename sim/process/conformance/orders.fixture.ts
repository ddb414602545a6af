// Generates small programs of asynchronous operations, and knows which orders of their callbacks Node rules out.
import { randomStream } from '../../../runtime/random.js';
import { pickOne } from '../../faults/draws.js';

/** `DONE` stands for the callback, and `ID` for the operation's number. */
const CODE = {
  tick: 'process.nextTick(DONE)',
  promise: 'Promise.resolve().then(DONE)',
  timer1: 'setTimeout(DONE, 1)',
  timer2: 'setTimeout(DONE, 2)',
  immediate: 'setImmediate(DONE)',
  import: "import('./moduleID.mjs').then(DONE)",
  stat: 'fs.stat(__filename, DONE)',
  readFile: 'fs.readFile(__filename, DONE)',
  pbkdf2: "crypto.pbkdf2('word', 'salt', 100, 16, 'sha256', DONE)",
  data: "(pairs[ID][1].once('data', DONE), pairs[ID][0].write('x'))",
  close: "pairs[ID][0].once('close', DONE).destroy()",
};
type Kind = keyof typeof CODE;
const KINDS = [...Object.keys(CODE), 'timer1', 'immediate', 'immediate'] as Kind[];
const IO: readonly Kind[] = ['stat', 'readFile', 'pbkdf2', 'data'];

/** An operation starts in the callback of its parent. The first one has none. */
export interface Operation {
  readonly id: number;
  readonly kind: Kind;
  readonly parent: number;
}

export function generateProgram(seed: number, size: number): readonly Operation[] {
  const random = randomStream(`orders/${seed}`);
  return Array.from({ length: size }, (_, id) => ({
    id,
    kind: pickOne(random, id === 0 ? (['timer1', 'immediate', 'stat', 'data'] as const) : KINDS),
    parent: id === 0 ? -1 : random.between(0, 1) * random.between(0, id - 1),
  }));
}

/** The program prints the ids in the order of their callbacks. With an argument, it repeats that many times. */
export function filesOf(program: readonly Operation[]): Record<string, string> {
  const start = (parent: number): string =>
    program
      .filter((operation) => operation.parent === parent)
      .map(({ id, kind }) =>
        CODE[kind].replaceAll('ID', String(id)).replace('DONE', `() => { done(${id}); ${start(id)} }`),
      )
      .join('; ');
  const sockets = program.filter(({ kind }) => kind === 'data' || kind === 'close').map(({ id }) => id);
  const main = `const [fs, net, crypto, { once }] = ['fs', 'net', 'crypto', 'events'].map(require);
    async function run(round) {
      const [pairs, order] = [[], []];
      for (const id of [${sockets.join()}]) {
        const server = net.createServer().listen(0, '127.0.0.1');
        await once(server, 'listening');
        const client = net.connect(server.address().port, '127.0.0.1');
        const [[accepted]] = await Promise.all([once(server, 'connection'), once(client, 'connect')]);
        pairs[id] = [client, accepted];
        server.close();
      }
      await new Promise((resolve) => {
        const done = (id) => order.push(id) === ${program.length} && resolve();
        ${start(-1).replaceAll(".mjs'", ".mjs' + (round ? '?' + round : '')")};
      });
      console.log(order.join(' '));
      for (const socket of pairs.flat()) socket.destroy();
    }
    (async () => { for (let round = 0; round < (process.argv[2] ?? 1); round++) await run(round); })();`;
  return { 'main.cjs': main, ...Object.fromEntries(program.map(({ id }) => [`module${id}.mjs`, 'export {};'])) };
}

/** Returns the rule of Node's event loop that this order breaks, if any. */
export function brokenRule(program: readonly Operation[], line: string): string | undefined {
  const order = line.split(' ').map(Number);
  if (new Set(order).size !== program.length) return 'every callback runs once';
  const position = (id: number): number => order.indexOf(id);
  const isMicrotask = (kind: Kind | undefined): boolean => kind === 'tick' || kind === 'promise';
  const ruleFor = (a: Operation, b: Operation): string | undefined => {
    const startsFirst = (position(a.parent) - position(b.parent) || a.id - b.id) < 0;
    const common = a.parent === b.parent ? program[a.parent]!.kind : undefined;
    const isTimer = b.kind.startsWith('timer');
    if (a.kind === b.kind && startsFirst && (isTimer || isMicrotask(a.kind) || a.kind === 'immediate'))
      return 'queues are first in, first out';
    if (isMicrotask(a.kind) && !isMicrotask(b.kind) && b.kind !== 'import' && position(a.parent) < position(b.id))
      return 'ticks and promises run before the next callback';
    if (
      a.kind === 'immediate' &&
      b.parent >= 0 &&
      program[b.parent]!.kind === 'immediate' &&
      !isMicrotask(b.kind) &&
      b.kind !== 'import' &&
      program[b.parent]!.parent === a.parent
    )
      return 'the check phase runs all queued immediates';
    if (common === undefined) return undefined;
    if (a.kind === 'tick' && b.kind === 'promise' && common !== 'promise' && common !== 'import')
      return 'ticks run before promises';
    if (!IO.includes(common)) return undefined;
    if (a.kind === 'immediate' && (isTimer || b.kind === 'close'))
      return 'after I/O, immediates run before close callbacks and timers';
    return a.kind === 'close' && isTimer ? 'after I/O, close callbacks run before timers' : undefined;
  };
  const inversions = program.flatMap((a) =>
    program.filter((b) => position(b.id) < position(a.id)).map((b) => ruleFor(a, b)),
  );
  return inversions.find((rule) => rule !== undefined);
}
