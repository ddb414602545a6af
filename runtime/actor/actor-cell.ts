import type { AnyActorDefinition, MailboxOptions, Supervision } from './actor.js';
import type { AnyAddress } from './address.js';
import type { Plain } from '../schema/data.js';
import type { Lsn } from './envelope.js';
import { Mailbox, type Delivery } from './mailbox.js';
import type { Random } from '../ports.js';
import { ShortLivedMap } from '../collections/short-lived-map.js';

export const DEFAULT_MAILBOX: MailboxOptions = Object.freeze({ capacity: 10_000, overflow: 'drop-newest' });
export const DEFAULT_SUPERVISION: Supervision = Object.freeze({
  strategy: 'restart',
  maxRestarts: 5,
  withinMs: 10_000,
});

/** The runtime's bookkeeping for one live actor. */
export class ActorCell {
  readonly mailbox: Mailbox;
  state: unknown = undefined;
  readonly children = new Map<string, ActorCell>();
  readonly watchers = new Set<ActorCell>();
  readonly watching = new Set<ActorCell>();
  /** This actor's active timers. Maps each timer's name to the token that was passed to `Timers.set`. */
  readonly timers = new ShortLivedMap<string, number>();
  readonly questions = new Set<number>();
  readonly works = new Set<number>();
  readonly randoms = new Map<string, Random>();
  stashed: Delivery[] = [];
  /**
   * The log sequence number (LSN) of the latest write that this actor depends on. An actor depends on its own writes.
   * When it receives a local message, it also depends on the sender's earlier writes. The actor's outputs wait until
   * this LSN is durable. Never decreases.
   */
  restsOnLsn: Lsn = 0;
  lastWriteLsn: Lsn = 0;
  notifiedDurableLsn: Lsn = 0;
  /** Index of the last entry of the actor's log. */
  lastIndex = 0;
  /** True while the actor is in the run queue. */
  isReady = false;
  isAlive = true;
  /** True once the actor has started to terminate. Its `stopping` handler cannot cancel the termination. */
  isEnding = false;
  restartTimesUs: number[] = [];

  constructor(
    readonly address: AnyAddress,
    readonly path: string,
    readonly name: string,
    readonly definition: AnyActorDefinition,
    readonly params: Plain,
    readonly parent: ActorCell | undefined,
    /** What to do when this actor fails. Comes from the parent's `supervises`, or from the spec of a root actor. */
    readonly supervision: Supervision,
  ) {
    const options = definition.mailbox ?? DEFAULT_MAILBOX;
    this.mailbox = new Mailbox(options.capacity, options.overflow);
  }

  restOn(stamp: Lsn): void {
    if (stamp > this.restsOnLsn) this.restsOnLsn = stamp;
  }

  /** The sizes of this actor's internal collections, such as its mailbox. */
  lengths(): Record<string, number> {
    return {
      mailbox: this.mailbox.length + this.stashed.length,
      timers: this.timers.size,
      questions: this.questions.size,
      works: this.works.size,
      randoms: this.randoms.size,
      children: this.children.size,
      watchers: this.watchers.size,
    };
  }

  /** Returns whether the restart limit allows another restart, and records the restart if it does. */
  mayRestart(nowUs: number): boolean {
    const { maxRestarts, withinMs } = this.supervision;
    const since = nowUs - withinMs * 1000;
    this.restartTimesUs = this.restartTimesUs.filter((atUs) => atUs >= since);
    if (this.restartTimesUs.length >= maxRestarts) return false;
    this.restartTimesUs.push(nowUs);
    return true;
  }
}
