import { copyPlain } from '../../runtime/schema/data.js';
import type { Envelope } from '../../runtime/actor/envelope.js';
import type { Setup, WorkItem } from '../setup.js';
import { orderOf } from './host/event-queue.js';
import type { NameTable } from './name-table.js';

/** The sender address of workload messages. Replies to it are discarded. */
export const WORKLOAD_ADDRESS = 'outside/workload';

interface Delivery {
  readonly atUs: number;
  readonly to: number;
  readonly order: number;
  readonly envelope: Envelope;
}

/**
 * Delivers each workload item at its scheduled time. When simultaneous events are ordered by sender, the workload comes
 * after all nodes.
 */
export class OutsideWork {
  private readonly items: Delivery[];
  private next = 0;

  constructor(
    setup: Setup,
    private readonly names: NameTable,
    isHosted: (nodeIndex: number) => boolean,
  ) {
    this.items = setup.workload
      .map((item, index) => this.deliveryOf(item, index))
      .filter(({ to }) => isHosted(to))
      .sort((a, b) => a.atUs - b.atUs || a.order - b.order);
  }

  get nextTimeUs(): number {
    return this.next < this.items.length ? this.items[this.next]!.atUs : Infinity;
  }

  injectUntil(endUs: number, deliver: (to: number, atUs: number, order: number, envelope: Envelope) => void): void {
    for (let item = this.items[this.next]; item !== undefined && item.atUs < endUs; item = this.items[++this.next]) {
      deliver(item.to, item.atUs, item.order, item.envelope);
    }
  }

  /** Adds an item during the run. It must not be due before any other. */
  append(item: WorkItem, index: number): void {
    this.items.push(this.deliveryOf(item, index));
  }

  private deliveryOf({ atMs, to, message }: WorkItem, index: number): Delivery {
    const { names } = this;
    return {
      atUs: Math.round(atMs * 1000),
      to: names.indexOfAddress(to),
      order: orderOf(names.nodes.length, index),
      envelope: {
        from: WORKLOAD_ADDRESS,
        to,
        incarnation: 1,
        toIncarnation: 0,
        sequence: index + 1,
        causeStep: 0,
        lamport: 0,
        traceparent: '',
        schemaVersion: 1,
        correlation: 0,
        stamp: 0,
        message: copyPlain(message),
      },
    };
  }
}
