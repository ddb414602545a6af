// A register on chain replication (van Renesse and Schneider, OSDI 2004). A master removes servers that stay silent.
// It can be wrong about a server, so messages carry an epoch, and reads pass through the chain as writes do.
import { actor, messages, t, type Context, type MessageOf } from '../../runtime/index.js';
import { scenario, type EndOfRun, type Monitor, type Scenario } from '../../sim/index.js';

export const CHAIN_BUGS = [
  'log-not-saved',
  'forward-before-sync',
  'sent-list-not-saved',
  'removed-tail-serves-reads',
  'update-out-of-order',
] as const;

type Bug = (typeof CHAIN_BUGS)[number] | null;
type Params = { readonly chain: readonly string[]; readonly bug: Bug };
type Entry = { readonly client: string; readonly id: number; readonly isWrite: boolean };

const FAULT_MS = 5_000;
const TICK_MS = 100;
const SILENT_TICKS = 5;
const CLIENTS = ['c1', 'c2'];

const entry = t.object({ client: t.string, id: t.int, isWrite: t.bool });
const Chain = messages('chain', {
  tick: {},
  alive: { server: t.string },
  configure: { epoch: t.int, chain: t.array(t.string) },
  call: { id: t.int, isWrite: t.bool },
  request: { entry },
  update: { epoch: t.int, index: t.int, entry },
  ack: { epoch: t.int, length: t.int },
  response: { id: t.int, version: t.int, value: t.int },
});
type ChainContext = Context<MessageOf<typeof Chain>>;

interface Replica extends Params {
  chain: readonly string[];
  epoch: number;
  readonly log: Entry[];
  /** The number of entries that the tail is known to have. */
  acknowledged: number;
}

function sendOptions({ bug }: Replica): { beforeDurable?: true } {
  return bug === 'forward-before-sync' ? { beforeDurable: true } : {};
}

function neighbour({ node }: ChainContext, { chain }: Replica, offset: number): string | undefined {
  return chain.includes(node) ? chain[chain.indexOf(node) + offset] : undefined;
}

/** The register's value is the id of the last write, and its version is the number of writes. */
function respond(context: ChainContext, state: Replica, { client, id }: Entry): void {
  const writes = state.log.filter(({ isWrite }) => isWrite);
  const response = { type: 'response', id, version: writes.length, value: writes.at(-1)?.id ?? 0 };
  context.send(`${client}/client`, response, sendOptions(state));
}

function forward(context: ChainContext, state: Replica, index: number): void {
  const update = { type: 'update', epoch: state.epoch, index, entry: state.log[index]! };
  context.send(`${neighbour(context, state, 1)}/replica`, update, sendOptions(state));
}

function append(context: ChainContext, state: Replica, added: Entry): void {
  state.log.push(added);
  if (state.bug !== 'log-not-saved') context.storage.append(added);
  if (state.chain.at(-1) === context.node) respond(context, state, added);
  else forward(context, state, state.log.length - 1);
}

const replica = actor(Chain, {
  init: (params: Params): Replica => ({ ...params, epoch: 1, log: [], acknowledged: 0 }),
  recover: ({ cells, log }, params) => ({
    ...params,
    epoch: 1,
    ...(cells.get('configuration') as Pick<Replica, 'epoch' | 'chain'> | undefined),
    log: [...log.entries] as Entry[],
    acknowledged: params.bug === 'sent-list-not-saved' ? log.entries.length : 0,
  }),
  start: (context) => context.setTimer('tick', TICK_MS, { type: 'tick' }),
  on: {
    tick(context, state) {
      context.setTimer('tick', TICK_MS, { type: 'tick' });
      context.send('master/master', { type: 'alive', server: context.node });
      if (!state.chain.includes(context.node)) return;
      if (state.chain.at(-1) === context.node) state.acknowledged = state.log.length;
      for (let index = state.acknowledged; index < state.log.length; index++) forward(context, state, index);
      const previous = neighbour(context, state, -1);
      if (previous === undefined) return;
      context.send(`${previous}/replica`, { type: 'ack', epoch: state.epoch, length: state.acknowledged });
    },
    configure(context, state, { epoch, chain }) {
      if (epoch <= state.epoch) return;
      Object.assign(state, { epoch, chain });
      context.storage.put('configuration', { epoch, chain });
    },
    request(context, state, { entry: added }) {
      const isLocalRead = state.bug === 'removed-tail-serves-reads' && !added.isWrite;
      if (state.chain.at(isLocalRead ? -1 : 0) !== context.node) return;
      if (isLocalRead) respond(context, state, added);
      else if (!state.log.some(({ id }) => id === added.id)) append(context, state, added);
    },
    update(context, state, { epoch, index, entry: added }) {
      if (epoch !== state.epoch || index < state.log.length) return;
      if (index === state.log.length || state.bug === 'update-out-of-order') append(context, state, added);
    },
    ack(_context, state, { epoch, length }) {
      if (epoch === state.epoch) state.acknowledged = Math.max(state.acknowledged, length);
    },
  },
});

const master = actor(Chain, {
  init: ({ chain }: Params) => ({ servers: chain, chain, epoch: 1, silentTicks: new Map<string, number>() }),
  start: (context) => context.setTimer('tick', TICK_MS, { type: 'tick' }),
  on: {
    alive: (_context, state, { server }) => void state.silentTicks.delete(server),
    tick(context, state) {
      context.setTimer('tick', TICK_MS, { type: 'tick' });
      for (const server of state.chain) state.silentTicks.set(server, (state.silentTicks.get(server) ?? 0) + 1);
      const failed = state.chain.find((server) => state.silentTicks.get(server)! > SILENT_TICKS);
      if (failed !== undefined && state.chain.length > 1) {
        state.chain = state.chain.filter((server) => server !== failed);
        state.epoch++;
      }
      const configure = { type: 'configure', epoch: state.epoch, chain: state.chain };
      for (const server of state.servers) context.send(`${server}/replica`, configure);
      for (const node of CLIENTS) context.send(`${node}/client`, configure);
    },
  },
});

const client = actor(Chain, {
  init: (params: Params) => ({ ...params, epoch: 1 }),
  on: {
    configure(_context, state, { epoch, chain }) {
      if (epoch > state.epoch) Object.assign(state, { epoch, chain });
    },
    call(context, { chain, bug }, { id, isWrite }) {
      context.observe({ type: 'called', id });
      const server = chain.at(bug === 'removed-tail-serves-reads' && !isWrite ? -1 : 0);
      context.send(`${server}/replica`, { type: 'request', entry: { client: context.node, id, isWrite } });
    },
    response: (context, _state, { id, version, value }) => context.observe({ type: 'returned', id, version, value }),
  },
});

/** Each version has one value, and no response is older than one that arrived before the call. */
function linearizable(): Monitor {
  const values = new Map<unknown, unknown>();
  const floors = new Map<unknown, number>();
  let latest = 0;
  return {
    watches: ['called', 'returned'],
    observe({ observation: { type, id, version, value } }) {
      if (type === 'called') return void floors.set(id, latest);
      latest = Math.max(latest, Number(version));
      if (!values.has(version)) values.set(version, value);
      if (values.get(version) !== value) return `version ${Number(version)} has two values`;
      const floor = floors.get(id)!;
      return Number(version) < floor ? `call ${Number(id)} saw version ${Number(version)} after ${floor}` : undefined;
    },
  };
}

function finalChain(end: EndOfRun): { chain: readonly string[]; logs: readonly Entry[][] } {
  const { chain } = end.state('master', 'master') as Params;
  return { chain, logs: chain.map((server) => (end.state(server, 'replica') as Replica).log) };
}

function findStuckUpdate(end: EndOfRun): string | undefined {
  const { logs } = finalChain(end);
  return logs[0]!.length > logs.at(-1)!.length ? 'an update never reached the tail' : undefined;
}

/** The paper's Update Propagation Invariant: each server's log is a prefix of its predecessor's. */
function findDivergence(end: EndOfRun): string | undefined {
  const { chain, logs } = finalChain(end);
  const odd = logs.findIndex((log, n) => n > 0 && log.some(({ id }, index) => logs[n - 1]![index]?.id !== id));
  return odd < 0 ? undefined : `the log of ${chain[odd]} is not a prefix of the log of ${chain[odd - 1]}`;
}

export function chainReplication(bug: Bug): Scenario {
  return scenario({
    name: `chain-${bug ?? 'correct'}`,
    programs: {
      replica: (_node, params) => [{ name: 'replica', definition: replica, params }],
      master: (_node, params) => [{ name: 'master', definition: master, params }],
      client: (_node, params) => [{ name: 'client', definition: client, params }],
    },
    setup(random) {
      const chain = Array.from({ length: random.between(3, 4) }, (_, n) => `n${n + 1}`);
      const params = { chain, bug };
      return {
        nodes: [
          ...chain.map((id) => ({ id, program: 'replica', params })),
          // The paper assumes that the master never fails, and nodes with this role never crash.
          { id: 'master', program: 'master', role: 'client', params },
          ...CLIENTS.map((id) => ({ id, program: 'client', role: 'client' as const, params })),
        ],
        workload: Array.from({ length: 60 }, (_, n) => ({
          atMs: random.between(0, FAULT_MS + 1_000),
          to: `${CLIENTS[random.between(0, 1)]}/client`,
          message: { type: 'call', id: n + 1, isWrite: random.between(0, 1) === 0 },
        })),
      };
    },
    faultMs: FAULT_MS,
    healMs: 6_000,
    faults: {},
    properties: {
      always: { linearizable, updatePropagation: () => ({ watches: [], end: findDivergence }) },
      eventually: { updatesReachTheTail: () => ({ watches: [], end: findStuckUpdate }) },
    },
  });
}
