import { PermanentFailure, StepFailed, type Scheduler } from 'orrery/tasks';

export interface Order {
  readonly id: string;
  readonly cents: number;
}

export interface Review {
  readonly approved: boolean;
}

/** The external services. Each must ignore a request whose idempotency key it has seen before. */
export interface Shop {
  /** Throws an error with the code `DECLINED` if the card is declined. */
  charge(order: Order, idempotencyKey: string): unknown;
  /** Does nothing if the order was not charged. */
  refund(order: Order, idempotencyKey: string): unknown;
  /** Throws `PermanentFailure` if nothing was shipped. After any other error, the order is not refunded. */
  ship(order: Order, idempotencyKey: string): unknown;
}

const REVIEW_ABOVE_CENTS = 50_000;
const REVIEW_MS = 3 * 86_400_000;

/** Charges an order, has a large one reviewed, and then ships or refunds it. */
export function defineOrder(scheduler: Scheduler, shop: Shop) {
  const ship = scheduler.handle('ship', (order: Order, { idempotencyKey }) => shop.ship(order, idempotencyKey), {
    limit: { concurrency: 5 },
  });

  return scheduler.durable('order', async (order: Order, run) => {
    // A cancellation can interrupt the refund step, and the compensation then refunds too. So both use one key.
    // It comes from the charge's key, because a retry charges again, and that charge needs a refund of its own.
    const refund = (key: string): unknown => shop.refund(order, `refund-${key}`);
    const charge = async ({ idempotencyKey }: { idempotencyKey: string }): Promise<string> => {
      try {
        await shop.charge(order, idempotencyKey);
      } catch (error) {
        // Only a PermanentFailure says that nothing was charged, so that the step is neither retried nor refunded.
        const { message, code } = error as Error & { code?: string };
        throw code === 'DECLINED' ? Object.assign(new PermanentFailure(message), { code }) : error;
      }
      return idempotencyKey;
    };
    let chargeKey: string;
    try {
      chargeKey = await run.step('charge', charge, {
        undo: (key, { idempotencyKey }) => refund(key ?? idempotencyKey),
      });
    } catch (error) {
      if (error instanceof StepFailed && error['code'] === 'DECLINED') return 'declined';
      throw error;
    }

    if (order.cents > REVIEW_ABOVE_CENTS) {
      const review = await run.waitFor<Review>('review', { timeoutMs: REVIEW_MS });
      if (review?.approved !== true) {
        await run.step('refund', () => refund(chargeKey));
        return 'refunded';
      }
    }

    await run.call('ship', ship, order, { undo: 'impossible' });
    return 'shipped';
  });
}
