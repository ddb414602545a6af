import type { ActorNode } from '../../runtime/actor/actor-node.js';
import type { DeadLetterReason } from '../../runtime/actor/dead-letter.js';
import { deployedNode } from '../../runtime/actor/deployed-node.js';
import type { ObservedRecord } from '../../runtime/actor/observation.js';
import { createCalendar } from '../../runtime/node/calendar.js';
import { systemClock } from '../../runtime/node/clock.js';
import type { NodeOptions, RunningNode, TransportCounters } from '../../runtime/node/index.js';
import { LocalClients, type Answered, type LocalClient } from '../../runtime/node/local-clients.js';
import { nextTurn, queueMicrotask, setImmediate } from '../../runtime/node/real-time.js';
import { checkedResult } from '../../runtime/node/work.js';
import { SystemTimers } from '../../runtime/node/timers.js';
import type { Disk, NodePorts } from '../../runtime/ports.js';
import { randomStream } from '../../runtime/random.js';
import { assert } from '../../runtime/assert.js';
import { SimulatedDisk, type DiskImage } from '../../sim/disk/index.js';

/** A disk in memory. Its operations take no time, and complete in call order. */
export function memoryDisk(image: DiskImage): SimulatedDisk {
  const schedule = (_delayUs: number, callback: () => void): void => void setImmediate(callback);
  return new SimulatedDisk({ node: 'n1', image, schedule, nowUs: () => 0, fate: () => 0 });
}

/** Like `startNode`, but the node has no peers, port, folder or journal. It runs on the caller's clock. */
export async function startMemoryNode(options: NodeOptions, disk: Disk, seed: string): Promise<RunningNode> {
  const node = new MemoryNode(options, disk, seed);
  await node.open();
  return node;
}

class MemoryNode implements RunningNode {
  readonly node: string;
  readonly port = 0;
  readonly peers = {};
  version = 1;
  readonly #actors: ActorNode;
  readonly #timers = new SystemTimers(systemClock(), (token) => this.#actors.timerFired(token));
  readonly #clients: LocalClients;
  readonly #observed: ObservedRecord[] = [];

  constructor(
    private readonly options: NodeOptions,
    disk: Disk,
    seed: string,
  ) {
    const { node, actors, isolation = 'copy' } = options;
    this.node = node;
    this.#clients = new LocalClients(node, (envelope) => this.#actors.receive(envelope));
    const work = options.work?.({
      done: (workId, result) => this.#actors.workDone(workId, checkedResult(result)),
      lamport: () => this.#actors.lamport,
    });
    assert(work !== undefined, 'a scheduler node has an executor');
    let streams = 0;
    const ports: NodePorts = {
      clock: systemClock(),
      timers: this.#timers,
      network: { send: (envelope) => void this.#clients.take(envelope) },
      disk,
      // A handler may call the scheduler, so it must not start during an actor's turn.
      work: {
        start: (workId, kind, input) => queueMicrotask(() => work.start(workId, kind, input)),
        cancel: (workId) => queueMicrotask(() => work.cancel(workId)),
        abort: (workId) => queueMicrotask(() => work.abort?.(workId)),
      },
      calendar: createCalendar(),
      random: (name) => randomStream(`${seed}/${name}/${++streams}`),
      observe: (record) => this.#observe(record),
      diagnose: (failure) => options.event?.({ type: 'actor-failed', ...failure }),
      deadLetter: (letter) => this.#clients.returnToSender(letter),
      halted: (reason) => options.halted?.(reason),
    };
    const findLoss = (): undefined => undefined;
    this.#actors = deployedNode({ node, actors, ports, isolation, stepsBefore: 0, lamport: 0, findLoss });
  }

  get incarnation(): number {
    return this.#actors.incarnation;
  }
  get deadLetters(): number {
    return this.#actors.deadLetters;
  }
  get deadLetterCounts(): ReadonlyMap<DeadLetterReason, number> {
    return new Map(this.#actors.deadLetterCounts);
  }
  get transport(): TransportCounters {
    return noNetwork();
  }
  readonly signal = new AbortController().signal;
  readonly ask = noNetwork;
  readonly setPeers = noNetwork;
  readonly renewTls = noNetwork;

  async open(): Promise<void> {
    this.#actors.start();
    while (this.#actors.status === 'opening') await nextTurn();
  }

  isConnectedTo(): boolean {
    return false;
  }

  stateOf<State, Part>(actorPath: string, pick?: (state: State) => Part): Part | undefined {
    const state = this.#actors.stateOf(actorPath);
    return structuredClone(state === undefined || pick === undefined ? (state as Part) : pick(state as State));
  }

  connect(answered: Answered, name?: string): LocalClient {
    return this.#clients.connect(answered, name);
  }

  raiseVersion(version: number): void {
    this.version = Math.max(this.version, version);
  }

  stop(): Promise<void> {
    this.#actors.stop();
    this.#timers.cancelAll();
    return Promise.resolve();
  }

  /** Reports observations after the turn, as the journal of a real node does. */
  #observe(record: ObservedRecord): void {
    if (this.#observed.push(record) > 1) return;
    queueMicrotask(() => {
      for (const observed of this.#observed.splice(0)) this.options.observed?.(observed);
    });
  }
}

function noNetwork(): never {
  throw new TypeError('a node in memory has no network');
}
