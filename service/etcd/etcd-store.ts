import type { StoreAnswer, StoreRequest } from '../../protocols/lease/index.js';
import { execute } from './commands.js';
import type { EtcdOptions } from './client.js';
import { EtcdConnection } from './connection.js';
import { readBytesInUse, readQuotaBytes } from './database-size.js';
import { failureOf } from './errors.js';
import { EtcdHealth, type HealthProblem } from './etcd-health.js';
import { CoalescedReads } from './coalesced-reads.js';
import { keepAlive, listLeases, read, readPresent, readTimeToLive } from './reads.js';
import { InputReads } from './input-reads.js';
import { LongRanges } from './long-ranges.js';
import { Watches } from './watches.js';

export type { EtcdOptions } from './client.js';

export interface EtcdStoreEvents {
  respond(message: StoreAnswer): void;
  reachable(): void;
  /** Called when etcd becomes unreachable, once per outage. */
  unreachable(reason: string): void;
  /** Called when etcd is reachable but unusable, and with undefined when it recovers. */
  healthChanged?(problem: HealthProblem | undefined): void;
}

/**
 * Implements the store protocol of the `lease` coordinator on a real etcd. A command is executed each time it arrives,
 * and always gets a response. Reads, keep-alives and watches get no response while etcd is unreachable, so their
 * senders retry.
 */
export class EtcdStore {
  private readonly connection: EtcdConnection;
  private readonly watches: Watches;
  private readonly health: EtcdHealth;
  private readonly joined = new CoalescedReads((operations) =>
    this.health.reading(() => readPresent(this.connection, operations)),
  );
  private inputs = this.newInputReads();
  private readonly ranges = new LongRanges((operations) => this.inputs.read(operations));
  /**
   * Maps the id of each read in flight to the etcd client that sent it. A duplicate read is ignored, because the
   * original will get a response. After a switch to another client, the duplicate is sent.
   */
  private readonly reading = new Map<string, object>();
  private readonly respond: (message: StoreAnswer) => void;
  private isClosed = false;

  /** Throws if etcd3 is not installed. */
  constructor(options: EtcdOptions, events: EtcdStoreEvents) {
    this.respond = (message: StoreAnswer): void => {
      if (!this.isClosed) events.respond(message);
    };
    this.connection = new EtcdConnection(options, {
      reachable: () => events.reachable(),
      unreachable: (reason) => events.unreachable(reason),
      moved: () => {
        // Reads that hang on the previous connection must not hold up new ones.
        this.inputs = this.newInputReads();
        this.watches.moved();
      },
    });
    this.health = new EtcdHealth(
      (command) => execute(this.connection, command),
      (problem) => events.healthChanged?.(problem),
    );
    this.watches = new Watches(this.connection, this.respond);
  }

  take(request: StoreRequest): void {
    if (this.isClosed) return;
    switch (request.type) {
      case 'store-execute':
        return this.execute(request);
      case 'store-read':
        return this.read(request.readId, () => read(this.connection, this.ranges, request));
      case 'store-time-to-live':
        return this.read(request.readId, () => readTimeToLive(this.connection, request));
      case 'store-leases':
        return this.read(request.readId, () => listLeases(this.connection, request));
      case 'store-keep-alive':
        return this.read(`keep-alive ${request.leaseId} ${request.attempt}`, () => keepAlive(this.connection, request));
      case 'store-watch':
        return this.watches.handleRound(request);
      case 'store-watch-next':
        return this.watches.handleResend(request);
    }
  }

  bytesInUse(): Promise<number | undefined> {
    return readBytesInUse(this.connection.present());
  }

  quotaBytes(): Promise<number | undefined> {
    return readQuotaBytes(this.connection.present());
  }

  /** Uses these options for later calls. Calls in flight are not affected. */
  renew(options: EtcdOptions): void {
    if (!this.isClosed) this.connection.renew(options);
  }

  /** Closes the connection. No responses are delivered afterwards. */
  async close(): Promise<void> {
    this.isClosed = true;
    this.health.close();
    this.watches.close();
    this.connection.close();
  }

  private newInputReads(): InputReads {
    return new InputReads((operations) => this.joined.read(operations));
  }

  private execute({ command }: Extract<StoreRequest, { type: 'store-execute' }>): void {
    const requestId = 'requestId' in command ? command.requestId : '';
    void this.health.execute(command).then((outcome) => this.respond({ type: 'store-executed', requestId, outcome }));
  }

  private read(readId: string, ask: () => Promise<StoreAnswer>): void {
    const client = this.connection.present();
    if (this.reading.get(readId) === client) return;
    this.reading.set(readId, client);
    void ask()
      .finally(() => this.reading.get(readId) === client && this.reading.delete(readId))
      // The store protocol has no error response for this request, so report the failure as an outage, which is logged.
      .then(this.respond, (thrown: unknown) => this.connection.noteOutage(failureOf(thrown)));
  }
}
