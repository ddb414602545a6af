import { expect } from 'vitest';
import { PermanentFailure, type DurableContext, type Run, type StepContext } from '../../tasks/index.js';
import { delay } from '../durable/trial.fixture.js';

/** A payment provider. It commits a request even if the client has gone, and refunds by the order. */
export class Provider {
  readonly charges = new Set<string>();
  readonly calls: string[] = [];

  charge(latencyMs: number, { signal, idempotencyKey }: StepContext): Promise<string> {
    this.calls.push('charge');
    const response = delay(latencyMs).then(() => (this.charges.add(idempotencyKey), idempotencyKey));
    const aborted = new Promise<never>((_resolve, reject) =>
      signal.addEventListener('abort', () => (this.calls.push('abort'), reject(new Error('aborted')))),
    );
    return Promise.race([response, aborted]);
  }

  readonly refund = (): void => {
    this.calls.push('refund');
    this.charges.clear();
  };

  step(run: DurableContext, latencyMs: number, name = 'charge'): Promise<string> {
    return run.step(name, (context) => this.charge(latencyMs, context), { undo: this.refund });
  }
}

export function decline(run: DurableContext): Promise<never> {
  return run.step('ship', () => delay(100).then(() => Promise.reject(new PermanentFailure('declined'))));
}

export function expectEnd(run: Run<unknown>, state: 'FAILED' | 'CANCELLED'): Promise<void> {
  return expect(run.result()).rejects.toMatchObject({ state });
}
