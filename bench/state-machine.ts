// Compares `stateMachine` and `raftClient` with the `StateMachine` interface and plain messages below them.
import { join } from 'node:path';
import { startNode, type RunningNode } from '../runtime/node/index.js';
import { raftClient, raftMember, stateMachine, type AnyStateMachine } from '../protocols/node/raft/index.js';
import { freePort } from '../test-support/free-port.js';
import { median, medianRatio } from './medians.js';
import { printTable } from './tables.js';
import { inTemporaryFolder } from './temporary-folder.js';

const MEMBERS = ['n1', 'n2', 'n3'];
const ROUNDS = 3;
const COMMANDS = 20_000;
const IN_FLIGHT = 100;
const PATIENT = { timeoutMs: 60_000 };

type Booking = { readonly seat: string; readonly user: string };
type Seats = { readonly bookings: Map<string, Booking> };

const bookingOf = (n: number): Booking => ({ seat: `seat-${n}`, user: `user-${n}` });
const init = (): Seats => ({ bookings: new Map() });
const book = (state: Seats, booking: Booking): number => state.bookings.set(booking.seat, booking).size;
const typed = stateMachine({ init, commands: { book } });
const plain: AnyStateMachine = {
  init,
  apply: (state: Seats, command) => ({ result: book(state, command as Booking) }),
  query: () => null,
};

type Call = (node: RunningNode) => (n: number) => Promise<unknown>;
const byClient: Call = (node) => {
  const group = raftClient(node, typed);
  return (n) => group.book(bookingOf(n), PATIENT);
};
const byMessage: Call = (node) => async (n) => {
  const propose = { type: 'propose', requestId: crypto.randomUUID(), command: bookingOf(n) };
  for (let tries = 0; tries < 600; tries++) {
    if ((await node.ask('raft', propose, PATIENT)).type === 'proposed') return;
    await new Promise((resolve) => setTimeout(resolve, 100));
  }
  throw new Error('the group has no leader');
};

/** Runs three members in this process, and spreads the callers over them. */
async function commandsPerSecond(folder: string, machine: AnyStateMachine, call: Call): Promise<number> {
  const addresses = await Promise.all(
    MEMBERS.map(async (id) => [id, { host: '127.0.0.1', port: await freePort() }] as const),
  );
  const shared = {
    cluster: 'bench',
    peers: Object.fromEntries(addresses),
    actors: [raftMember(machine, { members: MEMBERS })],
  };
  const nodes = await Promise.all(
    addresses.map(([node, listen]) => startNode({ ...shared, node, listen, dataDirectory: join(folder, node) })),
  );
  try {
    const calls = nodes.map(call);
    await Promise.all(calls.map((one) => one(0)));
    let sent = 0;
    const startMs = performance.now();
    const caller = async (_: unknown, place: number): Promise<void> => {
      while (sent < COMMANDS) await calls[place % calls.length]!(++sent);
    };
    await Promise.all(Array.from({ length: IN_FLIGHT }, caller));
    return (1000 * COMMANDS) / (performance.now() - startMs);
  } finally {
    await Promise.all(nodes.map((node) => node.stop()));
  }
}

const rows: string[][] = [];

async function compare(name: string, ...sides: (() => number | Promise<number>)[]): Promise<void> {
  const samples = sides.map((): number[] => []);
  for (let round = 0; round < ROUNDS; round++) {
    console.error(`${name}: round ${round + 1} of ${ROUNDS}`);
    for (const [side, measure] of sides.entries()) samples[side]!.push(await measure());
  }
  const ratio = medianRatio(samples[0]!, samples[1]!)!;
  rows.push([name, ...samples.map((values) => median(values)!.toFixed(0)), ratio.toFixed(2)]);
}

await compare(
  'commands per second',
  () => inTemporaryFolder((folder) => commandsPerSecond(folder, typed, byClient)),
  () => inTemporaryFolder((folder) => commandsPerSecond(folder, plain, byMessage)),
);
printTable(['', 'stateMachine', 'StateMachine', 'ratio'], rows);
