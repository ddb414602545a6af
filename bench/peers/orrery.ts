import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { freePort } from '../../examples/cluster/free-port.js';
import {
  DEFAULT_LEASE_MS,
  DEFAULT_RETRY,
  DEFAULT_SIMULATE,
  DEFAULT_TIMEOUT_MS,
  type TaskDefinition,
} from '../../scheduler/index.js';
import { ControlClient } from '../../service/control/control-client.js';
import { priorityAndLimitOf } from '../queued.js';
import { untilDone, type Peer, type PeerKind, type Place, type Running } from './peer.js';

const MAIN = fileURLToPath(new URL('../../cli/main.js', import.meta.url));
const FUNCTIONS = fileURLToPath(new URL('./ran.js', import.meta.url));
const CONNECTIONS = 8;
/** A node's limit on concurrent requests per connection. */
const MAX_IN_FLIGHT = 64;

/** Orrery nodes on Raft, each in its own process. The client uses the control socket, as `orrery task` does. */
export function orrery(nodes: number, running: Running): PeerKind {
  const name = `Orrery, ${nodes === 1 ? 'one node' : `${nodes} nodes`}`;
  return { name, findMissing: () => undefined, start: (place) => start(place, nodes, running) };
}

async function start(place: Place, count: number, running: Running): Promise<Peer> {
  const work = { slots: running.slots / count, prefetch: Math.floor((running.prefetch ?? 0) / count) };
  const ids = Array.from({ length: count }, (_, n) => `n${n + 1}`);
  const addresses = new Map<string, string>();
  for (const id of ids) addresses.set(id, `127.0.0.1:${await freePort()}`);
  const dataOf = (id: string): string => join(place.directory, id);
  for (const node of ids) {
    const file = join(place.directory, `${node}.json`);
    const peers = Object.fromEntries([...addresses].filter(([id]) => id !== node));
    const where = { node, cluster: 'bench', listen: addresses.get(node), peers, dataDirectory: dataOf(node) };
    writeFileSync(
      file,
      JSON.stringify({ ...where, coordinator: 'raft', ...work, executors: { functions: FUNCTIONS } }),
    );
    place.run(process.execPath, MAIN, 'node', '--config', file);
  }
  const clients: ControlClient[] = [];
  const turns = new Semaphore(CONNECTIONS * MAX_IN_FLIGHT);
  for (let n = 0; n < CONNECTIONS; n++) {
    const data = dataOf(ids[n % count] as string);
    clients.push(await untilDone('the node is ready', () => ControlClient.open(data)));
  }
  for (const client of clients) await untilDone('the cluster is ready', () => client.ask({ verb: 'list', limit: 1 }));
  return {
    async submit(number, delayMs) {
      const turn = await turns.take();
      const client = clients[turn % clients.length] as ControlClient;
      const task = taskOf(number, delayMs, running);
      const request = { verb: 'submit', submissionId: `s${number}`, task } as const;
      // Submissions are idempotent, so retry after a timeout as a real client would.
      const response = await untilDone('the submission is accepted', () => client.ask(request));
      turns.giveBack(turn);
      if (response.type !== 'accepted') throw new Error(`not accepted: ${JSON.stringify(response)}`);
    },
    close() {
      for (const client of clients) client.close();
    },
  };
}

/** A semaphore with numbered permits. */
class Semaphore {
  readonly #free: number[];
  readonly #waiting: ((turn: number) => void)[] = [];

  constructor(count: number) {
    this.#free = Array.from({ length: count }, (_, turn) => turn);
  }

  take(): Promise<number> {
    const turn = this.#free.shift();
    return turn === undefined ? new Promise((resolve) => this.#waiting.push(resolve)) : Promise.resolve(turn);
  }

  giveBack(turn: number): void {
    const next = this.#waiting.shift();
    if (next === undefined) this.#free.push(turn);
    else next(turn);
  }
}

function taskOf(number: number, delayMs: number, { isQueued, slots }: Running): TaskDefinition {
  return {
    id: 'noop',
    description: '',
    schedule: delayMs === 0 ? { kind: 'now' } : { kind: 'delay', delayMs },
    executor: { kind: 'function', name: 'ran', input: number },
    retry: DEFAULT_RETRY,
    timeoutMs: DEFAULT_TIMEOUT_MS,
    leaseMs: DEFAULT_LEASE_MS,
    dedupeKey: '',
    simulate: DEFAULT_SIMULATE,
    ...(isQueued && priorityAndLimitOf(number, slots)),
  };
}
