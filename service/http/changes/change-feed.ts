import { isDeepStrictEqual } from 'node:util';
import type { RunningNode } from '../../../runtime/node/index.js';
import { clearInterval, setInterval } from '../../../runtime/node/real-time.js';
import { StoreReader } from '../../backup/store-reader.js';
import type { NodeStatus } from '../../status/node-status.js';
import { changeOf, changeSchema, type Change } from './change.js';
import { Subscription } from './subscription.js';
import { z } from 'zod';
import type { NodePart } from '../../lifecycle/node-part.js';
import { taskId } from '../../control/control-protocol.js';
import type { ControlVerbs } from '../../control/control-verbs.js';
import { getRoute, type DescribedRoute } from '../api/described-route.js';
import { EVENTS_TYPE, plainText } from '../route.js';

const POLL_MS = 1_000;
/** The interval between heartbeats on an event stream. They are needed because proxies close idle connections. */
const HEARTBEAT_MS = 15_000;

/** Shares one store watch among all subscribers. The watch is closed when the last subscriber leaves. */
export class ChangeFeed {
  readonly #subscriptions = new Set<Subscription>();
  readonly #store: StoreReader;
  readonly #following: Promise<void>;
  readonly #timers: readonly NodeJS.Timeout[];
  #lastStatus: NodeStatus;
  #hasEnded = false;

  constructor(
    node: RunningNode,
    private readonly status: () => NodeStatus,
  ) {
    this.#lastStatus = status();
    this.#store = new StoreReader(node, (events) => {
      for (const change of events.map(changeOf)) if (change !== undefined) this.#publish(change);
    });
    this.#following = this.#store.follow().catch(({ message }: Error) => this.end(message));
    this.#timers = [
      setInterval(() => this.#check(), POLL_MS),
      setInterval(() => this.#publish({ type: 'heartbeat' }), HEARTBEAT_MS),
    ];
  }

  get hasEnded(): boolean {
    return this.#hasEnded;
  }

  subscribe(task: string | undefined): Subscription {
    const subscription = new Subscription(task);
    this.#subscriptions.add(subscription);
    void this.#following.then(() => subscription.start());
    return subscription.once('close', () => this.#subscriptions.delete(subscription));
  }

  end(reason: string): void {
    if (this.#hasEnded) return;
    this.#hasEnded = true;
    for (const timer of this.#timers) clearInterval(timer);
    this.#store.close();
    for (const subscription of this.#subscriptions) subscription.finish(reason);
  }

  #publish(change: Change): void {
    for (const subscription of this.#subscriptions) subscription.offer(change);
  }

  /** Ends the streams if this node is isolated or has lost its watch, so that clients do not silently miss changes. */
  #check(): void {
    const status = this.status();
    if (this.#subscriptions.size === 0) return this.end('there are no subscribers');
    if (status.outage !== undefined) return this.end(status.outage);
    if (!isDeepStrictEqual(status, this.#lastStatus)) this.#publish({ type: 'status' });
    this.#lastStatus = status;
    this.#store.waitForRevision(-Infinity).catch(({ message }: Error) => this.end(message));
  }
}

/** Creates the route of the change stream, and a node component that ends the stream when the node stops. */
export function changesPart(verbs: () => ControlVerbs): { readonly part: NodePart; readonly route: DescribedRoute } {
  let feed: ChangeFeed | undefined;
  return {
    part: { close: async () => feed?.end('the node is stopping; connect to another node') },
    route: getRoute('changes', {
      name: 'watchChanges',
      summary: 'Stream changes in the cluster from now on',
      query: z.strictObject({ task: taskId.optional().describe('Include only this task and its steps.') }),
      response: changeSchema,
      isEndless: true,
      handle(_, { task }) {
        const { node, status } = verbs();
        const { outage } = status();
        if (outage !== undefined) return plainText(503, outage);
        if (feed === undefined || feed.hasEnded) feed = new ChangeFeed(node, status);
        return { status: 200, type: EVENTS_TYPE, body: '', stream: feed.subscribe(task) };
      },
    }),
  };
}
