import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { ACCOUNTS_MAX, countFirstAttempt, countRetry, newBudgets, budgetWaitMs } from './budgets.js';

const BUDGET = { percent: 20, floor: 2, perMs: 1_000 };

test('retries in any interval stay within the floor plus the credit earned since one period before it', async () => {
  const moments = fc.array(fc.record({ afterMs: fc.nat(900), firsts: fc.nat(20), retries: fc.nat(6) }), {
    minLength: 20,
    maxLength: 40,
  });
  await fc.assert(
    fc.property(moments, fc.nat(150), (drawn, percent) => {
      const [budgets, budget] = [newBudgets(0), { ...BUDGET, percent }];
      let nowMs = 0;
      const past = drawn.map(({ afterMs, firsts, retries: wanted }) => {
        nowMs += afterMs;
        for (let n = 0; n < firsts; n++) countFirstAttempt(budgets, 'k', budget, nowMs);
        let retries = 0;
        for (; retries < wanted && budgetWaitMs(budgets, 'k', budget, nowMs) === 0; retries++)
          countRetry(budgets, 'k', budget, nowMs);
        return { atMs: nowMs, firsts, retries };
      });
      const since = (fromMs: number, kind: 'firsts' | 'retries'): number =>
        past.reduce((sum, one) => sum + (one.atMs >= fromMs ? one[kind] : 0), 0);
      return past.every(
        ({ atMs }) =>
          since(atMs, 'retries') <= 1 + (nowMs - atMs) / 500 + (percent * since(atMs - 1_000, 'firsts')) / 100,
      );
    }),
  );
});

test('five first attempts earn one retry, and the credit expires', () => {
  const budgets = newBudgets(0);
  const waits = [1, 2, 3, 4, 5].map(() => {
    countFirstAttempt(budgets, 'k', BUDGET, 0);
    return budgetWaitMs(budgets, 'k', BUDGET, 0);
  });
  expect(waits).toEqual([500, 500, 500, 500, 0]);
  countRetry(budgets, 'k', BUDGET, 900);
  expect([999, 1_000].map((atMs) => budgetWaitMs(budgets, 'k', BUDGET, atMs))).toEqual([0, 400]);
});

test('evicting a key gives it no extra retries', () => {
  const budgets = newBudgets(0);
  countRetry(budgets, 'k', BUDGET, 700);
  for (let n = 0; n < ACCOUNTS_MAX; n++) countFirstAttempt(budgets, `other-${n}`, BUDGET, 700);
  expect([budgets.accounts.has('k'), budgetWaitMs(budgets, 'k', BUDGET, 800)]).toEqual([false, 400]);
});
