import { delay, fail, ONCE, trialOf, type Body } from './trial.fixture.js';
import { PermanentFailure } from '../../tasks/index.js';

export interface Shop {
  readonly run: Parameters<Body>[0];
  readonly step: (name: string, ms?: number, options?: object) => Promise<unknown>;
  readonly charge: (ms?: number) => Promise<unknown>;
  readonly sleep: (ms: number) => Promise<unknown>;
  readonly cancel: () => Promise<unknown>;
  readonly soldOut: (ms: number) => Promise<unknown>;
  readonly lostCharge: () => Promise<unknown>;
  readonly fulfil: (chargeMs?: number) => Promise<void>;
}

export function at(name: string, atMs: number): { name: string; atMs: number; payload: string } {
  return { name, atMs, payload: name };
}

export function shopOf(...[run, effect]: Parameters<Body>): Shop {
  const step = (name: string, ms = 0, options = {}) =>
    run.step(name, ({ idempotencyKey }) => delay(ms).then(() => effect(name, idempotencyKey)), options);
  const undo = (_result: unknown, { idempotencyKey }: { idempotencyKey: string }) => effect('refund', idempotencyKey);
  const charge = (ms = 0) => step('charge', ms, { undo });
  return {
    run,
    step,
    charge,
    sleep: (ms: number) => run.sleep('sleep', { ms }),
    cancel: () => run.waitFor('cancel'),
    soldOut: (ms: number) => run.step('reserve', () => delay(ms).then(() => Promise.reject(new PermanentFailure('')))),
    lostCharge: () => run.step('charge', () => delay(100).then(() => fail('lost')), { ...ONCE, undo }),
    async fulfil(chargeMs = 0) {
      await charge(chargeMs);
      await run.sleep('pack', { ms: 1_000 });
      await step('ship');
    },
  };
}

export type Order = (shop: Shop) => Promise<unknown>;

export async function ledgerOf(order: Order, options: Parameters<typeof trialOf>[1] = {}): Promise<string> {
  const { outcome } = await trialOf((run, effect) => order(shopOf(run, effect)), options);
  return `${outcome.state} ${outcome.effects.join(' ')}`;
}
