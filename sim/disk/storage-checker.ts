import type { AnyAddress } from '../../runtime/actor/address.js';
import type { Plain } from '../../runtime/schema/data.js';
import type { Lsn } from '../../runtime/actor/envelope.js';
import type { PreparedState } from '../../runtime/storage/prepared-state.js';
import type {
  NodeStorage,
  RecoveredStorage,
  StorageEvents,
  StorageFactory,
  StorageWrite,
} from '../../runtime/storage/storage.js';
import { WrittenState } from '../../runtime/storage/written-state.js';
import { findStateDifference } from './state-difference.js';

interface WrittenRecord {
  readonly lsn: Lsn;
  /** The step in which the node wrote this record. */
  readonly step: number;
  readonly writes: readonly StorageWrite[];
  readonly incarnation: number | undefined;
}

export interface StorageCheckerHost {
  /** The node's current step. */
  step(): number;
  /** True if the disk has never acknowledged a write that it did not perform. */
  isHonest(): boolean;
  violated(property: string, message: string): void;
}

/**
 * Checks two guarantees of the runtime in every simulated run. First, after a restart a node recovers a prefix of its
 * writes, including every write that was reported durable. Second, an actor's messages and observations leave the node
 * only once the actor's earlier writes are durable. A message may leave sooner if it carries the log sequence number
 * (LSN) of those writes.
 */
export class StorageChecker {
  /** The state after applying the records up to `stateLsn`. */
  private state = new WrittenState();
  private stateLsn: Lsn = 0;
  /** The records that have been written but not yet reported durable, oldest first. */
  private pending: WrittenRecord[] = [];
  private generation = 0;

  constructor(private readonly host: StorageCheckerHost) {}

  /** Forgets all writes, after the disk has been wiped. */
  reset(): void {
    this.state = new WrittenState();
    this.stateLsn = 0;
    this.pending = [];
  }

  /** Wraps the storage of the next incarnation. */
  watch(factory: StorageFactory): StorageFactory {
    const generation = ++this.generation;
    return (events) => {
      const storage = factory(this.watchedEvents(events, () => generation === this.generation));
      return new WatchedStorage(storage, (lsn, writes, incarnation) =>
        this.pending.push({ lsn, step: this.host.step(), writes, incarnation }),
      );
    };
  }

  /** Called when an observation leaves the node. All of the actor's writes up to `step` must be durable. */
  observed(actor: string, step: number): void {
    const lsn = this.lastPendingOf(actor, step);
    if (lsn === 0) return;
    const message = `${actor} emitted an observation in step ${step} that depends on LSN ${lsn}, which is not durable`;
    this.host.violated('observed-is-durable', message);
  }

  /**
   * Called when a message leaves the node. `stamp` is the log sequence number that the message carries. If the sender
   * has writes that are not durable yet, `stamp` must be at least the LSN of the last of them.
   */
  sent(from: AnyAddress, step: number, stamp: Lsn): void {
    if (this.pending.length === 0) return;
    const lsn = this.lastPendingOf(from.slice(from.indexOf('/') + 1), step);
    if (lsn <= stamp) return;
    const message = `${from} sent a message in step ${step} that depends on LSN ${lsn}, but is stamped ${stamp}`;
    this.host.violated('stamp-covers-writes', message);
  }

  /** The LSN of the actor's last non-durable write up to a step, or 0 if there is none. */
  private lastPendingOf(actor: string, step: number): Lsn {
    const last = this.pending.findLast((record) => record.step <= step && record.writes[0]?.actor === actor);
    return last?.lsn ?? 0;
  }

  private watchedEvents(events: StorageEvents, isLive: () => boolean): StorageEvents {
    return {
      recovered: (found) => {
        if (isLive()) this.checkRecovery(found);
        events.recovered(found);
      },
      durable: (lsn) => {
        if (isLive()) this.takeIn(lsn);
        events.durable(lsn);
      },
      failed: (reason) => events.failed(reason),
    };
  }

  private checkRecovery(found: RecoveredStorage): void {
    const durableLsn = this.stateLsn;
    this.takeIn(found.lastLsn);
    this.pending = [];
    if (!this.host.isHonest()) return;
    const fault = this.findFault(found, durableLsn);
    if (fault !== undefined) this.host.violated('recovers-what-was-durable', fault);
  }

  private findFault({ lastLsn, incarnation, actors }: RecoveredStorage, durableLsn: Lsn): string | undefined {
    if (lastLsn < durableLsn) return `LSN ${durableLsn} was reported durable, but recovery ends at ${lastLsn}`;
    const { state, stateLsn } = this;
    if (lastLsn > stateLsn) return `recovery ends at LSN ${lastLsn}, but the last one written was ${stateLsn}`;
    if (incarnation !== state.incarnation) {
      return `the incarnation recovered at LSN ${lastLsn} is ${incarnation}, but ${state.incarnation} was written`;
    }
    const difference = findStateDifference(state.durables(), actors);
    return difference === undefined
      ? undefined
      : `the state recovered at LSN ${lastLsn} differs from the state written: ${difference}`;
  }

  private takeIn(lsn: Lsn): void {
    let count = 0;
    for (const record of this.pending) {
      if (record.lsn > lsn) break;
      if (record.incarnation !== undefined) this.state.incarnation = record.incarnation;
      for (const write of record.writes) this.state.apply(write);
      this.stateLsn = record.lsn;
      count++;
    }
    if (count > 0) this.pending.splice(0, count);
  }
}

/** A storage wrapper that reports the contents of each record. */
class WatchedStorage implements NodeStorage {
  constructor(
    private readonly storage: NodeStorage,
    private readonly wrote: (lsn: Lsn, writes: readonly StorageWrite[], incarnation?: number) => void,
  ) {}

  get durableLsn(): Lsn {
    return this.storage.durableLsn;
  }
  get lastLsn(): Lsn {
    return this.storage.lastLsn;
  }

  open(): void {
    this.storage.open();
  }

  append(writes: readonly StorageWrite[]): Lsn {
    const lsn = this.storage.append(writes);
    this.wrote(lsn, writes);
    return lsn;
  }

  appendIncarnation(incarnation: number): Lsn {
    const lsn = this.storage.appendIncarnation(incarnation);
    this.wrote(lsn, [], incarnation);
    return lsn;
  }

  imageOf(actor: string): ReturnType<NodeStorage['imageOf']> {
    return this.storage.imageOf(actor);
  }

  prepareSnapshot(actor: string, value: Plain): void {
    this.storage.prepareSnapshot?.(actor, value);
  }

  preparedSnapshot(actor: string, value: Plain): PreparedState {
    return this.storage.preparedSnapshot?.(actor, value) ?? 'absent';
  }
}
