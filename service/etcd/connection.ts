import type { Etcd3 } from 'etcd3';
import { clearTimeout, setTimeout } from '../../runtime/node/real-time.js';
import { EtcdClient, loadEtcd3, type EtcdOptions } from './client.js';
import { EtcdFailure, failureOf } from './errors.js';

export interface ConnectionEvents {
  reachable(): void;
  unreachable(reason: string): void;
  /** Called when the connection has switched to another etcd client, so streams must be reopened. */
  moved(): void;
}

type Call<T> = (client: Etcd3, options: { readonly deadline: Date }) => Promise<T>;
type Try = { readonly asked: number; readonly deadline: Date; readonly isRepeatable: boolean };

/** The timeout for a write. After a timeout, it is unknown whether the write was applied. */
const EXECUTE_WITHIN_MS = 5000;
/** The timeout for a read. It is long enough to read many megabytes. */
const READ_WITHIN_MS = 20_000;
/** After this long without any response, switch to another endpoint. Requests in flight keep waiting. */
const SILENCE_MS = 2000;
/** The pause after all etcd members have refused to connect. Without it, reconnecting would keep a CPU busy. */
const BACKOFF_MS = 250;

/**
 * A connection to one etcd member at a time, with failover to the next.
 *
 * It avoids etcd3's endpoint pool. That pool tries endpoints that are down, and blocks an endpoint for five seconds
 * after three failures. A failed client is replaced: a new client connects immediately, but the old one would wait for
 * TCP retransmissions.
 */
export class EtcdConnection {
  private readonly etcd3 = loadEtcd3();
  private client: EtcdClient | undefined;
  /** The number of requests in flight per client. A replaced client is closed when its last request finishes. */
  private readonly asked = new Map<EtcdClient, number>();
  private endpoint = 0;
  private isReachable = true;
  private isClosed = false;
  private respondedAtMs = 0;
  /** During the backoff, requests fail immediately with this failure. */
  private backoff: { readonly failure: EtcdFailure; readonly untilMs: number } | undefined;

  constructor(
    private options: EtcdOptions,
    private readonly events: ConnectionEvents,
  ) {
    requireEndpoints(options);
  }

  get endpointCount(): number {
    return this.options.endpoints.length;
  }

  /** Sends a write. Tries another etcd member only if the write definitely had no effect. Throws EtcdFailure. */
  execute<T>(request: Call<T>): Promise<T> {
    return this.ask(request, EXECUTE_WITHIN_MS, false);
  }

  /** Sends a read, trying each member until one responds. Throws EtcdFailure. */
  read<T>(request: Call<T>): Promise<T> {
    return this.ask(request, READ_WITHIN_MS, true);
  }

  private async ask<T>(request: Call<T>, timeoutMs: number, isRepeatable: boolean): Promise<T> {
    const deadline = new Date(Date.now() + timeoutMs);
    for (let asked = 1; ; asked++) {
      if (this.backoff !== undefined && Date.now() < this.backoff.untilMs) throw this.backoff.failure;
      const client = this.present();
      const responded = this.awaitResponse(client);
      try {
        const response = await client.ask((etcd3) => request(etcd3, { deadline }));
        this.noteResponse();
        return response;
      } catch (thrown) {
        const failure = failureOf(thrown);
        if (!failure.isOutage) this.noteResponse();
        else if (this.handleOutage(client, failure, { asked, deadline, isRepeatable })) continue;
        throw failure;
      } finally {
        responded();
      }
    }
  }

  /** Handles a request that got no response. Returns whether to try the next member. */
  private handleOutage(client: EtcdClient, failure: EtcdFailure, { asked, deadline, isRepeatable }: Try): boolean {
    const isServed = Date.now() - this.respondedAtMs < SILENCE_MS;
    const isLate = Date.now() > deadline.getTime();
    // The request timed out while others succeeded, as can happen in an etcd election. That is not an outage.
    if (isLate && isServed) return false;
    if (failure.scope === 'member') this.leave(client);
    const isLast = failure.scope === 'cluster' || asked > this.endpointCount;
    if (!isLast && !isLate && (isRepeatable || failure.error !== 'unknown')) return true;
    // One broken connection is not an outage: the next member may work.
    if (isLast || !isServed) this.noteOutage(failure);
    if (isLast && failure.error === 'unavailable') this.backoff = { failure, untilMs: Date.now() + BACKOFF_MS };
    return false;
  }

  /** The current client. Throws EtcdFailure after `close`. */
  present(): EtcdClient {
    if (this.isClosed) throw new EtcdFailure('unavailable', 'the connection to etcd was closed');
    this.client ??= new EtcdClient(this.etcd3, this.options.endpoints[this.endpoint] as string, this.options);
    return this.client;
  }

  /** Drops a failing client, and switches to the next endpoint. */
  leave(client: EtcdClient): void {
    if (client !== this.client) return;
    this.endpoint = (this.endpoint + 1) % this.endpointCount;
    this.replaceClient();
  }

  /** Uses a new connection with these options for later requests. If called without options, it only logs in again. */
  renew(options = this.options): void {
    requireEndpoints(options);
    this.options = options;
    this.backoff = undefined;
    this.endpoint %= options.endpoints.length;
    this.replaceClient();
  }

  private replaceClient(): void {
    const { client } = this;
    this.client = undefined;
    if (client !== undefined && !this.asked.has(client)) client.close();
    if (!this.isClosed) this.events.moved();
  }

  /** Tracks a request to `client`. Call the returned function once, when the request has finished. */
  awaitResponse(client: EtcdClient): () => void {
    this.asked.set(client, (this.asked.get(client) ?? 0) + 1);
    const askedAtMs = Date.now();
    const timer = setTimeout(() => {
      if (this.respondedAtMs < askedAtMs) this.leave(client);
    }, SILENCE_MS);
    return () => {
      clearTimeout(timer);
      const left = (this.asked.get(client) ?? 0) - 1;
      if (left > 0) return void this.asked.set(client, left);
      this.asked.delete(client);
      if (client !== this.client) client.close();
    };
  }

  noteResponse(): void {
    this.respondedAtMs = Date.now();
    if (this.isReachable || this.isClosed) return;
    this.isReachable = true;
    this.backoff = undefined;
    this.events.reachable();
  }

  noteOutage(failure: EtcdFailure): void {
    if (!this.isReachable || this.isClosed) return;
    this.isReachable = false;
    this.events.unreachable(`etcd at ${this.options.endpoints.join(', ')}: ${failure.message}`);
  }

  close(): void {
    this.isClosed = true;
    for (const client of this.asked.keys()) client.end();
    this.replaceClient();
  }
}

function requireEndpoints({ endpoints }: EtcdOptions): void {
  if (endpoints.length === 0) throw new Error('etcd.endpoints: at least one host:port is needed');
}
