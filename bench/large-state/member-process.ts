// One member of the benchmark's group, with its own callers. It runs the build that its `Settings` name.
import { createRequire } from 'node:module';
import { join } from 'node:path';
import type * as RaftExports from '../../protocols/node/raft/index.js';
import type { RaftState } from '../../protocols/raft/state.js';
import type * as NodeExports from '../../runtime/node/index.js';

export interface Settings {
  readonly build: string;
  readonly folder: string;
  readonly id: string;
  readonly peers: Record<string, { readonly host: string; readonly port: number }>;
}

/** Add entries, send one command that reads them all, or send commands with `padding` bytes of input. */
export type Order =
  | { readonly kind: 'load'; readonly entries: number }
  | { readonly kind: 'scan' }
  | { readonly kind: 'visit'; readonly entries: number; readonly forMs: number; readonly padding: number };

export interface Report {
  readonly commands: number;
  readonly term: number;
  readonly leader: string | undefined;
  readonly snapshots: number;
  /** Whether a snapshot is being written in the background. */
  readonly isTaking: boolean;
  /** The longest time for which the event loop was blocked during the order. */
  readonly pauseMs: number;
  /** The CPU time that the member used during the order. */
  readonly cpuUs: number;
}

const CALLERS = 33;
const ENTRIES_PER_COMMAND = 2000;
const PATIENT = { timeoutMs: 120_000 };

const { build, folder, id, peers } = JSON.parse(process.argv[2] ?? '') as Settings;
const require = createRequire(join(build, 'package.json'));
const { startNode } = require('orrery/node') as typeof NodeExports;
const { raftClient, raftMember, stateMachine } = require('orrery/raft') as typeof RaftExports;

const machine = stateMachine({
  init: () => ({ users: new Map<string, { name: string; visits: number }>() }),
  commands: {
    load({ users }, from: number) {
      for (let n = from; n < from + ENTRIES_PER_COMMAND; n++) users.set(`user-${n}`, { name: `Name ${n}`, visits: 0 });
    },
    scan: ({ users }) => users.values().reduce((sum, { visits }) => sum + visits, 0),
    visit({ users }, { n }: { n: number; padding: string }) {
      const user = users.get(`user-${n}`);
      return user && ++user.visits;
    },
  },
});

let snapshots = 0;
const node = await startNode({
  node: id,
  cluster: 'bench',
  listen: peers[id] ?? { host: '127.0.0.1', port: 0 },
  peers,
  dataDirectory: join(folder, id),
  actors: [raftMember(machine, { members: Object.keys(peers) })],
  observed({ observation: { type } }) {
    if (type === 'raft-compacted' || type === 'raft-snapshot-installed') snapshots++;
  },
});
const group = raftClient(node, machine);

async function carryOut(order: Order): Promise<Report> {
  let [commands, pauseMs, tickMs] = [0, 0, performance.now()];
  const cpuBefore = process.cpuUsage();
  const probe = setInterval(() => {
    pauseMs = Math.max(pauseMs, performance.now() - tickMs);
    tickMs = performance.now();
  }, 1);
  if (order.kind === 'load') {
    for (let from = 0; from < order.entries; from += ENTRIES_PER_COMMAND) await group.load(from, PATIENT);
  } else if (order.kind === 'scan') {
    await group.scan(undefined, PATIENT);
  } else {
    const [untilMs, padding] = [performance.now() + order.forMs, 'x'.repeat(order.padding)];
    const call = async (): Promise<void> => {
      for (; performance.now() < untilMs; commands++)
        await group.visit({ n: Math.floor(Math.random() * order.entries), padding }, PATIENT);
    };
    await Promise.all(Array.from({ length: CALLERS }, call));
  }
  clearInterval(probe);
  const { term, leader } = group.status();
  const { user, system } = process.cpuUsage(cpuBefore);
  const isTaking = node.stateOf('raft', ({ taking }: RaftState) => taking !== undefined) === true;
  return { commands, term, leader, snapshots, isTaking, pauseMs, cpuUs: user + system };
}

process.on('message', (order: Order) => void carryOut(order).then((report) => process.send?.(report)));
process.on('disconnect', () => process.exit());
process.send?.('started');
