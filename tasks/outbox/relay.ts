import type { AskScheduler } from '../../service/client/replies.js';
import type { Log } from '../../service/log/log.js';
import type { DatabaseClient, Driver } from './drivers.js';
import { Forwarder } from './forwarder.js';
import { isPool, Listener } from './listener.js';
import { OutboxTable } from './table.js';

/**
 * A sweep removes the cluster's markers of deleted rows: see `Forwarder`. It makes the other relays read the epoch
 * again, so sweeps are rare.
 */
const BUSY_SWEEP_MS = 5_000;
/** An idle relay sweeps too, because another relay may have died between deleting rows and sweeping. */
const IDLE_SWEEP_MS = 60_000;

interface RelayHost {
  readonly ask: AskScheduler;
  readonly log: Log;
  readonly pollMs: number;
  readonly clock: { monotonicMs(): number; after(delayMs: number, callback: () => void): () => void };
}

/** Submits the committed rows of an outbox table, each exactly once. Created by `Scheduler.relay` or `Client.relay`. */
export class OutboxRelay {
  readonly #host: RelayHost;
  readonly #forwarder: Forwarder;
  readonly #listener: Listener | undefined;
  readonly #stopped: Promise<void>;
  #sweptMs = -Infinity;
  /** The message of the last error, while the relay keeps failing. */
  #failure: string | undefined;
  #isWoken = false;
  #isClosed = false;
  #endSleep: (() => void) | undefined;

  /** @internal */
  constructor(database: DatabaseClient, driver: Driver, host: RelayHost) {
    this.#host = host;
    this.#forwarder = new Forwarder(new OutboxTable(driver), host.ask, host.log);
    this.#listener = isPool(database) ? new Listener(database, () => this.wake()) : undefined;
    this.#stopped = this.#run();
  }

  /** Looks for new rows now. With a driver other than `pg`, call it for each notification on `orrery_outbox`. */
  wake(): void {
    this.#isWoken = true;
    // While PostgreSQL or the cluster is failing, each commit would otherwise cause another try.
    if (this.#failure === undefined) this.#endSleep?.();
  }

  /** Finishes the batch in flight and stops. The remaining rows wait for another relay. Never rejects. */
  close(): Promise<void> {
    this.#isClosed = true;
    this.#listener?.close();
    this.#endSleep?.();
    return this.#stopped;
  }

  async #run(): Promise<void> {
    while (!this.#isClosed) {
      this.#isWoken = false;
      this.#listener?.connect();
      const hasMore = await this.#forwardAndSweep().catch((error: unknown) => this.#failed(error));
      const continues = this.#failure === undefined && (hasMore || this.#isWoken);
      if (!continues && !this.#isClosed) await this.#sleep();
    }
    // If this sweep fails, the next relay removes the markers.
    if (this.#failure === undefined && this.#forwarder.needsSweep) await this.#forwarder.sweep().catch(() => undefined);
  }

  async #forwardAndSweep(): Promise<boolean> {
    const { clock, log } = this.#host;
    const hasMore = await this.#forwarder.forward();
    if (clock.monotonicMs() - this.#sweptMs >= (this.#forwarder.needsSweep ? BUSY_SWEEP_MS : IDLE_SWEEP_MS)) {
      await this.#forwarder.sweep();
      this.#sweptMs = clock.monotonicMs();
    }
    if (this.#failure !== undefined) log('info', 'outbox-recovered');
    this.#failure = undefined;
    return hasMore;
  }

  #failed(error: unknown): false {
    const reason = (error instanceof Error && error.message) || String(error);
    if (reason !== this.#failure && !this.#isClosed) this.#host.log('warn', 'outbox-failed', { reason });
    this.#failure = reason;
    return false;
  }

  async #sleep(): Promise<void> {
    let cancel = (): void => undefined;
    await new Promise<void>((resolve) => {
      this.#endSleep = resolve;
      cancel = this.#host.clock.after(this.#host.pollMs, resolve);
    });
    cancel();
  }
}
