// Real nodes on loopback, each with a coordinator, a cached view and sharded locks.
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { ActorSpec } from '../../../runtime/actor/actor.js';
import { startNode, type RunningNode } from '../../../runtime/node/index.js';
import type { Backend } from './backends.fixture.js';
import { cachedView, COORDINATOR_ACTOR, shardedLocks, type Held } from './index.js';

export interface Cluster {
  readonly nodes: readonly RunningNode[];
  /** Cuts a node off from the others, and returns a function that reconnects it. */
  isolate(node: RunningNode): () => void;
  stop(): Promise<void>;
}

export async function startCluster({ coordinator, stores, options }: Backend, size: number): Promise<Cluster> {
  const folder = mkdtempSync(join(tmpdir(), 'orrery-coordination-'));
  const members = Array.from({ length: size }, (_, index) => `n${index + 1}`);
  const cluster = { members, stores: members.slice(0, stores) };
  const nodes = await Promise.all(
    members.map((node) => {
      const actors: ActorSpec[] = [
        ...(cluster.stores.includes(node) ? coordinator.storeActors(node, cluster, options) : []),
        ...coordinator.memberActors(node, cluster, options).map(failingOnRequest),
        { name: 'view', definition: cachedView, params: { prefix: 'viewed/' } },
        { name: 'shards', definition: shardedLocks, params: { name: node, shards: 1 } },
      ];
      const listen = { host: '127.0.0.1', port: 0 };
      const quiet = { journal: 'written', event: () => undefined, halted: () => undefined } as const;
      return startNode({ node, cluster: 'c', actors, listen, peers: {}, dataDirectory: join(folder, node), ...quiet });
    }),
  );
  const connect = (isolated?: RunningNode): void => {
    for (const node of nodes) {
      const peers = node === isolated ? [] : nodes.filter((peer) => peer !== node && peer !== isolated);
      node.setPeers(Object.fromEntries(peers.map(({ node: id, port }) => [id, { host: '127.0.0.1', port }])));
    }
  };
  connect();
  return {
    nodes,
    isolate(node) {
      connect(node);
      return () => connect();
    },
    async stop() {
      await Promise.all(nodes.map((node) => node.stop()));
      rmSync(folder, { recursive: true, force: true });
    },
  };
}

/** Lets `failCoordinator` make the coordinator actor throw. */
function failingOnRequest(spec: ActorSpec): ActorSpec {
  if (spec.name !== COORDINATOR_ACTOR) return spec;
  type Handler = (context: unknown, state: unknown, message: { readonly watchId: string }) => void;
  const { on } = spec.definition as unknown as { readonly on: { readonly unwatch: Handler } };
  const unwatch: Handler = (context, state, message) => {
    if (message.watchId === 'fail') throw new Error('the test made the coordinator fail');
    on.unwatch(context, state, message);
  };
  return { ...spec, definition: { ...spec.definition, on: { ...on, unwatch } } } as ActorSpec;
}

/** The lease and gossip coordinators restart. The Raft coordinator halts its node. */
export function failCoordinator(node: RunningNode): void {
  node.connect(() => undefined).ask(COORDINATOR_ACTOR, { type: 'unwatch', watchId: 'fail' });
}

export function aborted(signal: AbortSignal): Promise<void> {
  return new Promise((resolve) => (signal.aborted ? resolve() : signal.addEventListener('abort', () => resolve())));
}

/** A call of `lock` or `lead` whose function runs until it is told to finish or its signal aborts. */
export class Holder {
  hasStarted = false;
  readonly started: Promise<Held>;
  /** What the call returned or threw. */
  readonly ended: Promise<unknown>;
  #finish = (): void => undefined;

  constructor(call: (work: (held: Held) => Promise<string>) => Promise<unknown>) {
    let start: (held: Held) => void = () => undefined;
    this.started = new Promise((resolve) => (start = resolve));
    const finished = new Promise<void>((resolve) => (this.#finish = resolve));
    this.ended = call(async (held) => {
      this.hasStarted = true;
      start(held);
      await Promise.race([finished, aborted(held.signal)]);
      return 'done';
    }).catch((error: unknown) => error);
  }

  finish(): Promise<unknown> {
    this.#finish();
    return this.ended;
  }
}
