import type { LocalClient, RunningNode } from '../../runtime/node/index.js';
import { setImmediate } from '../../runtime/node/real-time.js';
import type { ObservedRecord } from '../../runtime/actor/observation.js';
import { scriptType, type Offer } from '../../scheduler/model/index.js';
import { DECLARED_MAX } from '../../scheduler/requests/index.js';
import { declareHandlers } from '../client/replies.js';
import { SchedulerClient } from '../client/scheduler-client.js';
import type { NodeConfig } from '../config/config.js';
import { typesOfFunctions, type TaskFunction } from '../executors/function/function-executor.js';
import { isMember, workerActorOf } from '../config/topology.js';

/** If a worker has more functions than this, it advertises no list. It may then be assigned any task. */
const FUNCTIONS_MAX = 2_000;

/** What the node can currently run. */
interface Abilities {
  readonly kinds: readonly string[];
  readonly functions: ReadonlyMap<string, TaskFunction>;
  /** The functions that the library has registered, and declares itself. The others come from the configuration. */
  readonly given: ReadonlyMap<string, TaskFunction>;
}

/** Sends the node's labels, queues and supported task types to its worker actor, so that it gets matching work. */
export class WorkerOffer {
  /** The worker's initial capabilities: none, so that no work is assigned before the real list arrives. */
  static readonly NOTHING: Offer = Object.freeze({ types: [] });

  /** The script interpreters. They are fixed at startup, because a reload does not change the executors. */
  readonly #interpreters: readonly string[];
  #client: LocalClient | undefined;
  #declaring: SchedulerClient | undefined;
  #announcement: NodeJS.Immediate | undefined;

  constructor(
    private config: NodeConfig,
    private readonly abilities: () => Abilities,
  ) {
    this.#interpreters = Object.keys(config.executors.interpreters ?? {});
  }

  started(node: RunningNode): void {
    if (isMember(this.config)) this.#client = node.connect(() => undefined);
    this.#announce();
    if (isMember(this.config)) this.#declareConfigured(node);
  }

  /** Announces the worker's new capabilities. Changes within one event loop iteration are announced together. */
  changed(config: NodeConfig = this.config): void {
    this.config = config;
    this.#announcement ??= setImmediate(() => this.#announce());
  }

  /** A restarted worker actor has forgotten its capabilities, so send them again. */
  observed({ observation }: ObservedRecord): void {
    if (observation.type === 'actor-restarted') this.changed();
  }

  close(): void {
    this.#client?.close();
    this.#client = undefined;
    this.#declaring?.close();
  }

  /** The functions of a configuration are plain, so their runs must refuse signals. */
  #declareConfigured(node: RunningNode): void {
    const { functions, given } = this.abilities();
    const plain = [...functions.keys()].filter((name) => !given.has(name)).map((name) => ({ name, isPlain: true }));
    if (plain.length === 0) return;
    const client = (this.#declaring = new SchedulerClient(node));
    while (plain.length > 0) void declareHandlers(client, plain.splice(0, DECLARED_MAX), () => client.isClosed);
  }

  #announce(): void {
    this.#announcement = undefined;
    const { labels, queues } = this.config;
    const { kinds, functions } = this.abilities();
    const types = [
      ...kinds.filter((kind) => kind !== 'function' && kind !== 'script'),
      ...this.#interpreters.map(scriptType),
      ...typesOfFunctions(functions),
    ];
    const offer: Offer = { labels, queues, ...(functions.size > FUNCTIONS_MAX ? {} : { types }) };
    this.#client?.ask(workerActorOf(this.config), { type: 'offer-work', offer });
  }
}
