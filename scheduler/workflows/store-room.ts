import { transact, type Transaction } from '../../protocols/recipes/client/client.js';
import { entriesOf } from '../../protocols/recipes/client/mirror.js';
import { estimatedBytes } from '../../runtime/codec/message-pack-size.js';
import { bytesPutBy, capacityOf, freeBytesOf, hasRoom, measureIfIdle } from '../capacity/gate.js';
import { requestRoom } from '../retention/requests.js';
import { MIRRORS, type ConductorContext, type ConductorState } from './state.js';

/** In a store without room, workflows start only while the running ones take less than this share of it. */
const RUNNING_SHARE = 1 / 64;
const POLL_MS = 500;

/** The conductor's part of the capacity gate, for one review. Every step's run holds a copy of its inputs. */
export class StoreRoom {
  #freeBytes: number | undefined;
  #holdsStarts = false;
  #uncounted: (() => Transaction) | undefined;

  constructor(private readonly state: ConductorState) {}

  get isShort(): boolean {
    this.#freeBytes ??= freeBytesOf(this.state.store, 'start');
    if (this.#uncounted !== undefined) this.#freeBytes -= bytesPutBy(this.#uncounted().then);
    this.#uncounted = undefined;
    return this.#freeBytes <= 0;
  }

  /** Like `counted`, but builds the transaction only if the review goes on to other work. */
  countLater(build: () => Transaction): void {
    if (!this.isShort) this.#uncounted = build;
  }

  counted(transaction: Transaction): Transaction {
    if (!this.isShort) this.#freeBytes! -= bytesPutBy(transaction.then);
    return transaction;
  }

  /** `isAnyMoving` says whether the watch cache may lack a run that has just started. */
  mayStartRun(isAnyMoving: () => boolean): boolean {
    if (!this.isShort) return true;
    const { store } = this.state;
    let leftBytes = isAnyMoving() ? 0 : RUNNING_SHARE * capacityOf(store);
    for (const { value } of entriesOf(store, MIRRORS.runs).values())
      if ((leftBytes -= estimatedBytes(value)) <= 0) break;
    this.#holdsStarts = leftBytes <= 0;
    return !this.#holdsStarts;
  }

  /** Keeps the store's size current while work is held back. Returns the time until the next review. */
  poll(context: ConductorContext): number {
    const { store, narrowed, roomPoll } = this.state;
    if (!this.#holdsStarts && narrowed.size === 0) return Infinity;
    if (context.nowMs() < roomPoll.nextMs) return POLL_MS;
    roomPoll.nextMs = context.nowMs() + POLL_MS;
    // Finished runs may be in the way. The request itself changes the size a little.
    if (!hasRoom(store, 'start') && Math.abs(store.usage!.bytes - roomPoll.requestedAtBytes) > 1_024) {
      roomPoll.requestedAtBytes = store.usage!.bytes;
      transact(context, store, requestRoom(), { kind: 'measure' });
    } else measureIfIdle(context, store, { kind: 'measure' });
    return POLL_MS;
  }
}
