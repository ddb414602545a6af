import type { ActorSpec, Durable } from './actor.js';
import { ActorNode, type ActorNodeOptions } from './actor-node.js';
import { firstInFirstOut } from './run-queue.js';
import type { Plain } from '../schema/data.js';
import type { Envelope } from './envelope.js';
import type { ObservedRecord } from './observation.js';
import type { Calendar, NodePorts } from '../ports.js';
import { randomStream } from '../random.js';
import type { PreparedState } from '../storage/prepared-state.js';
import type { NodeStorage, StorageEvents, StorageWrite } from '../storage/storage.js';

/** In-memory storage whose syncs complete when the test says so. */
class HandSyncedStorage implements NodeStorage {
  durableLsn = 0;
  lastLsn = 0;
  readonly records: (readonly StorageWrite[])[] = [];
  private readonly lsns: number[] = [];
  /** Each actor's prepared snapshot. The test sets its state. */
  readonly prepared = new Map<string, { readonly value: Plain; state: PreparedState }>();
  constructor(
    private readonly events: StorageEvents,
    private readonly found: ReadonlyMap<string, Durable> = new Map(),
    private readonly incarnations = 0,
  ) {}
  open(): void {
    this.events.recovered({ actors: this.found, lastLsn: 0, incarnation: this.incarnations, tornBytes: 0 });
    this.sync();
  }
  append(writes: readonly StorageWrite[]): number {
    this.records.push(writes);
    this.lsns.push(++this.lastLsn);
    return this.lastLsn;
  }
  appendIncarnation(): number {
    return ++this.lastLsn;
  }
  prepareSnapshot(actor: string, value: Plain): void {
    this.prepared.set(actor, { value, state: 'under-way' });
  }
  preparedSnapshot(actor: string, value: Plain): PreparedState {
    const prepared = this.prepared.get(actor);
    return prepared?.value === value ? prepared.state : 'absent';
  }
  imageOf(actorPath: string): Durable | undefined {
    const cells = new Map(this.found.get(actorPath)?.cells ?? []);
    for (const write of this.records.flat()) {
      if (write.actor !== actorPath) continue;
      if (write.kind === 'put') cells.set(write.cell, write.value);
      if (write.kind === 'delete') cells.delete(write.cell);
    }
    return cells.size === 0 ? undefined : { cells, log: { firstIndex: 1, entries: [] }, snapshot: undefined };
  }
  sync(upToLsn = this.lastLsn): void {
    if (this.durableLsn >= upToLsn) return;
    this.durableLsn = upToLsn;
    this.events.durable(this.durableLsn);
  }
  writesAfter(lsn: number): readonly StorageWrite[] {
    return this.records.filter((_, n) => (this.lsns[n] ?? 0) > lsn).flat();
  }
  /** Returns the writes that have been synced since the node started. They would survive a crash. */
  durableWrites(): readonly StorageWrite[] {
    return this.records.filter((_, n) => (this.lsns[n] ?? 0) <= this.durableLsn).flat();
  }
}

/** A node whose clock, timers, network and syncs are controlled by the test. */
export class HandDrivenNode {
  readonly sent: Envelope[] = [];
  readonly observed: ObservedRecord[] = [];
  /** The trace records that the actors passed to `narrate`. Collected only if `isFollowed` is set. */
  readonly narrated: ObservedRecord[] = [];
  readonly timers = new Map<number, number>();
  readonly works: { workId: number; kind: string; input: Plain }[] = [];
  readonly cancelledWorks: number[] = [];
  readonly abortedWorks: number[] = [];
  readonly warnings: string[] = [];
  readonly errors: string[] = [];
  halted = '';
  /** Fault points that fire the next time they are reached. */
  readonly faultPoints = new Set<string>();
  nowUs = 0;
  wallAheadUs = 0;
  storage!: HandSyncedStorage;
  readonly node: ActorNode;

  constructor(
    actors: readonly ActorSpec[],
    options: Partial<ActorNodeOptions> & {
      found?: ReadonlyMap<string, Durable>;
      incarnations?: number;
      isFollowed?: boolean;
      calendar?: Calendar;
    } = {},
  ) {
    const ports: NodePorts = {
      clock: { monotonicUs: () => this.nowUs, wallUs: () => this.nowUs + this.wallAheadUs },
      timers: {
        set: (token, delayUs) => void this.timers.set(token, this.nowUs + delayUs),
        cancel: (token) => void this.timers.delete(token),
      },
      network: { send: (envelope) => void this.sent.push(envelope) },
      disk: undefined as never,
      work: {
        start: (workId, kind, input) => void this.works.push({ workId, kind, input }),
        cancel: (workId) => void this.cancelledWorks.push(workId),
        abort: (workId) => void this.abortedWorks.push(workId),
      },
      calendar: options.calendar ?? (undefined as never),
      random: (name) => randomStream(name),
      observe: (record) => void this.observed.push(record),
      ...(options.isFollowed === true ? { narrate: (record) => void this.narrated.push(record) } : {}),
      warn: ({ warning }) => void this.warnings.push(warning),
      diagnose: ({ error }) => void this.errors.push(String(error)),
      halted: (reason) => void (this.halted = reason),
      faultPoint: (name) => this.faultPoints.delete(name),
    };
    const storage = (events: StorageEvents): NodeStorage =>
      (this.storage = new HandSyncedStorage(events, options.found, options.incarnations));
    this.node = new ActorNode({ node: 'n1', actors, ports, storage, pick: firstInFirstOut, ...options });
    this.node.start();
  }

  /** Delivers a message as if it came from another node. */
  tell(to: string, message: Envelope['message'], extra: Partial<Envelope> = {}): void {
    const base = { from: 'n2/peer', to, incarnation: 1, toIncarnation: 0, sequence: 1, causeStep: 1, lamport: 1 };
    this.node.receive({ ...base, traceparent: '', schemaVersion: 1, correlation: 0, stamp: 0, message, ...extra });
  }
  advance(us: number): void {
    this.nowUs += us;
    for (const [token, atUs] of [...this.timers].sort((a, b) => a[1] - b[1] || a[0] - b[0])) {
      if (atUs > this.nowUs || !this.timers.delete(token)) continue;
      this.node.timerFired(token);
    }
  }
  types(): string[] {
    return this.observed.map((record) => record.observation.type).filter((type) => type !== 'node-started');
  }
}
