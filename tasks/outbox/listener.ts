/** The PostgreSQL notification channel on which a commit announces new outbox rows. */
export const CHANNEL = 'orrery_outbox';

interface PooledClient {
  query(text: string): Promise<unknown>;
  on(event: 'notification' | 'error', listener: () => void): unknown;
  release(destroy: true): void;
}

/** The parts of a `pg.Pool` that the relay uses. */
interface Pool {
  readonly options?: { readonly max?: number };
  connect(): Promise<PooledClient>;
}

export function isPool(database: object): database is Pool {
  return 'totalCount' in database && 'connect' in database;
}

/** Keeps one connection of a `pg` pool listening for new rows. */
export class Listener {
  #client: PooledClient | undefined;
  #isConnecting = false;
  #isClosed = false;

  constructor(
    private readonly pool: Pool,
    private readonly wake: () => void,
  ) {}

  /** Connects in the background, if there is no connection. A failure is ignored, because the relay also polls. */
  connect(): void {
    // A pool with a single connection needs it for queries, so do not listen on it.
    if (this.#client !== undefined || this.#isConnecting || this.pool.options?.max === 1) return;
    this.#isConnecting = true;
    void this.#listen()
      .catch(() => this.#drop())
      .finally(() => (this.#isConnecting = false));
  }

  close(): void {
    this.#isClosed = true;
    this.#drop();
  }

  async #listen(): Promise<void> {
    const client = await this.pool.connect();
    this.#client = client;
    client.on('error', () => {
      if (this.#client === client) this.#drop();
    });
    if (this.#isClosed) return this.#drop();
    client.on('notification', this.wake);
    await client.query(`LISTEN ${CHANNEL}`);
    // Rows that were committed before LISTEN took effect cause no notification.
    this.wake();
  }

  /** Destroys the connection, so that the pool does not hand out one that still listens. */
  #drop(): void {
    this.#client?.release(true);
    this.#client = undefined;
  }
}
