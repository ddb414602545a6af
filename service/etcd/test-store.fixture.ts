import type { Operation } from '../../protocols/coordinator/index.js';
import type { StoreAnswer, StoreRequest } from '../../protocols/lease/index.js';
import type { Change, Outcome, StoreCommand } from '../../protocols/store/index.js';
import { EtcdStore, type EtcdOptions } from './etcd-store.js';

type ResponseOf<T extends StoreAnswer['type']> = Extract<StoreAnswer, { type: T }>;

/** An EtcdStore with a promise-based interface, for tests. */
export class TestStore {
  readonly store: EtcdStore;
  readonly responses: StoreAnswer[] = [];
  /** Each `unreachable` reason, and 'reachable' for each recovery. */
  readonly outages: string[] = [];
  /** Each change in etcd's health. */
  readonly health: string[] = [];
  private readonly waiting = new Set<() => void>();
  private lastId = 0;

  constructor(options: EtcdOptions) {
    this.store = new EtcdStore(options, {
      respond: (message) => {
        this.responses.push(message);
        for (const poll of [...this.waiting]) poll();
      },
      reachable: () => this.outages.push('reachable'),
      unreachable: (reason) => this.outages.push(reason),
      healthChanged: (problem) => this.health.push(problem?.kind ?? 'fit'),
    });
  }

  nextId(): string {
    this.lastId += 1;
    return `id-${this.lastId}`;
  }

  /** Resolves as soon as `find` returns a value. `find` is called immediately and after each response. */
  until<T>(find: () => T | undefined): Promise<T> {
    return new Promise((resolve) => {
      const poll = (): void => {
        const found = find();
        if (found === undefined) return;
        this.waiting.delete(poll);
        resolve(found);
      };
      this.waiting.add(poll);
      poll();
    });
  }

  /** The next response of this type that matches the predicate. */
  waitFor<T extends StoreAnswer['type']>(type: T, isIt: (response: ResponseOf<T>) => boolean): Promise<ResponseOf<T>> {
    return this.next((one): one is ResponseOf<T> => one.type === type && isIt(one as ResponseOf<T>));
  }

  private next<T extends StoreAnswer>(isIt: (response: StoreAnswer) => response is T): Promise<T> {
    let seen = this.responses.length;
    return this.until(() => {
      while (seen < this.responses.length) {
        const one = this.responses[seen++] as StoreAnswer;
        if (isIt(one)) return one;
      }
      return undefined;
    });
  }

  async execute(command: StoreCommand): Promise<Outcome> {
    const requestId = this.nextId();
    const responded = this.waitFor('store-executed', (response) => response.requestId === requestId);
    this.store.take({ type: 'store-execute', command: { ...command, requestId } as StoreCommand });
    return (await responded).outcome;
  }

  change(...then: Operation[]): Promise<Outcome> {
    return this.execute({ kind: 'txn', requestId: '', compare: [], then, else: [] });
  }

  async read(...operations: Operation[]): Promise<ResponseOf<'store-read-done' | 'store-read-failed'>> {
    const readId = this.nextId();
    type Read = ResponseOf<'store-read-done' | 'store-read-failed'>;
    const responded = this.next(
      (response): response is Read => response.type.startsWith('store-read') && (response as Read).readId === readId,
    );
    this.store.take({ type: 'store-read', readId, operations });
    return responded;
  }

  close(): Promise<void> {
    return this.store.close();
  }
}

type Spec = Extract<StoreRequest, { type: 'store-watch' }>['watches'][number];

/**
 * Watches the store as a cluster member does: a batch of events is accepted only if it starts at the expected revision.
 */
export class WatchingMember {
  readonly changes: Change[] = [];
  readonly failures: ResponseOf<'store-watch-failed'>[] = [];
  private round = 0;
  private taken = 0;

  constructor(
    private readonly asked: TestStore,
    readonly session: string,
    private readonly spec: Omit<Spec, 'watchId' | 'nextRevision'>,
    public nextRevision: number,
  ) {}

  sendRound(): void {
    this.takeResponses();
    this.round += 1;
    const { session, round, nextRevision } = this;
    const watches = [{ ...this.spec, watchId: 'w', nextRevision }];
    this.asked.store.take({ type: 'store-watch', session, round, watches });
  }

  /** Resolves when all changes before `nextRevision` have been received. */
  async reach(nextRevision: number): Promise<void> {
    await this.asked.until(() => {
      this.takeResponses();
      return this.nextRevision >= nextRevision || this.failures.length > 0 ? true : undefined;
    });
  }

  private takeResponses(): void {
    for (; this.taken < this.asked.responses.length; this.taken++) {
      const response = this.asked.responses[this.taken] as StoreAnswer;
      if (response.type === 'store-watch-failed' && response.session === this.session) this.failures.push(response);
      if (response.type !== 'store-watch-batch' || response.session !== this.session) continue;
      if (this.nextRevision === 0) this.nextRevision = response.fromRevision;
      if (response.fromRevision !== this.nextRevision) {
        throw new Error(
          `a watch at revision ${this.nextRevision} received a batch starting at ${response.fromRevision}`,
        );
      }
      this.changes.push(...response.changes);
      this.nextRevision = response.nextRevision;
    }
  }
}
