import { describe, expect, test } from 'vitest';
import { at, ledgerOf, type Order, type Shop } from '../../../testing/durable/ledger.fixture.js';

type Start = () => Promise<unknown>;
type Wrap = (start: Start, shop: Shop) => Promise<unknown>;

/* How a loser is wrapped must not decide whether an order is paid twice. */

const KNOWN: Record<string, Wrap> = {
  'an async function that returns it': async (start) => start(),
  'an async function that returns a race': async (start, { cancel }) => Promise.race([start(), cancel()]),
  'Promise.resolve': (start) => Promise.resolve(start()),
  'Promise.try': (start) => Promise.try(start),
  'a list of async functions': (start) => Promise.all([async () => start()].map((one) => one())),
};

const UNKNOWN: Record<string, Wrap> = {
  'a callback': (start) => Promise.resolve().then(start),
  'an async function that awaits something else first': async (start) => (await Promise.resolve(), await start()),
  'Array.fromAsync': (start) => Array.fromAsync([1], start),
};

/** Falls back on a slower second card if `start` misses its deadline. */
function withBackup(wrap: Wrap, start: (shop: Shop) => Promise<unknown>) {
  return async (shop: Shop) => {
    await Promise.race([wrap(() => start(shop), shop), shop.sleep(1_000)]);
    await shop.step('backup', 5_000, { undo() {} });
    await shop.step('ship');
  };
}

const LOSERS: Record<string, (shop: Shop) => Promise<unknown>> = {
  'a step with an undo': (shop) => shop.charge(2_000),
  'a step without an undo': (shop) => shop.step('charge', 2_000),
  'a later step': (shop) => shop.run.sleep('wait', { ms: 1_500 }).then(() => shop.charge()),
};

describe.each(Object.entries(LOSERS))('%s that loses a race', (_what, start) => {
  test.each(Object.entries(KNOWN))('ends the same inside %s', async (_name, wrap) => {
    const bare: Wrap = (own) => own();
    expect(await ledgerOf(withBackup(wrap, start))).toBe(await ledgerOf(withBackup(bare, start)));
  });

  test.each(Object.entries(UNKNOWN))('fails the run inside %s', async (_name, wrap) => {
    expect(await ledgerOf(withBackup(wrap, start))).toMatch(/^FAILED/);
  });
});

test.each(Object.entries(KNOWN))(
  'a wait that has lost inside %s leaves the signal to the next',
  async (_name, wrap) => {
    const order = async (shop: Shop) => {
      const day = () => Promise.race([wrap(() => shop.run.waitFor('paid'), shop), shop.sleep(1_000)]);
      if (((await day()) ?? (await day())) === undefined) await shop.charge();
    };
    expect(await ledgerOf(order, { signals: [at('paid', 1_500)] })).toBe('SUCCEEDED ');
  },
);

describe.each<[string, Wrap]>([
  ['returns', async (start) => start()],
  ['awaits', async (start) => await start()],
])('an async function that %s its step', (_how, wrap) => {
  test('is not refunded if the race has lost only a callback of it', async () => {
    const order = async (shop: Shop) => {
      const paid = wrap(() => shop.charge(2_000), shop);
      await Promise.race([paid.then(() => true), shop.sleep(1_000)]);
      await paid;
    };
    expect(await ledgerOf(order)).not.toContain('refund');
  });

  test('runs in a pool', async () => {
    const order = async (shop: Shop) => {
      const [results, running] = [[] as Promise<unknown>[], new Set<Promise<unknown>>()];
      for (const ms of [100, 300, 500, 150]) {
        results.push(wrap(() => shop.step('send', ms), shop));
        const slot: Promise<unknown> = results.at(-1)!.then(() => running.delete(slot));
        if (running.add(slot).size >= 2) await Promise.race(running);
      }
      await Promise.all(results);
    };
    expect(await ledgerOf(order)).toBe('SUCCEEDED send send send send');
  });
});

test.each<[string, (shop: Shop) => Promise<unknown>]>([
  ['a harmless step', (shop) => shop.step('receipt', 1_000, { undo: 'harmless' })],
  ['a sleep', (shop) => shop.run.sleep('rest', { ms: 1_000 })],
])('a loser that has taken a payment fails the run, even if it finishes %s before the return', async (_what, next) => {
  const order = async (shop: Shop, pay = ({ run }: Shop): Promise<unknown> => run.waitFor('paid')) => {
    const collect = async () => {
      await pay(shop);
      await next(shop);
    };
    await Promise.race([collect(), shop.sleep(1_000)]);
    await shop.step('sorry', 5_000, { undo: 'harmless' });
  };
  expect(await ledgerOf(order, { signals: [at('paid', 500)] })).toMatch(/^FAILED/);
  const paying = (shop: Shop) => shop.step('charge', 500);
  expect(await ledgerOf((shop) => order(shop, paying))).toMatch(/^FAILED/);
});

const sorry = (shop: Shop) => shop.step('sorry', 5_000, { undo: 'harmless' });
/** Starts its work only after the race has begun, so that its calls are unknown. */
const unknown = (start: () => Promise<unknown>) => Promise.resolve().then(start);

test.each<[string, string, Order]>([
  [
    'awaits a charge whose callback has lost',
    'FAILED charge sorry refund',
    async (shop) => {
      const paid = (async () => await shop.charge(2_000))();
      await Promise.race([paid.then(() => true), shop.sleep(1_000)]);
      await sorry(shop);
      await paid;
    },
  ],
  [
    'races two functions that return their shipments',
    'FAILED ship ship sorry',
    (shop) => Promise.race([500, 2_000].map(async (ms) => shop.step('ship', ms))).then(() => sorry(shop)),
  ],
  [
    'races two functions that return their waits',
    'SUCCEEDED sorry',
    async (shop) => {
      const ship = async () => shop.run.sleep('pack', { ms: 1_500 }).then(() => shop.step('ship'));
      await Promise.race([ship(), (async () => shop.sleep(1_000))()]);
      await sorry(shop);
    },
  ],
  [
    'beats an unknown shipment with another',
    'FAILED ship ship sorry',
    (shop) => Promise.race([unknown(() => shop.step('ship', 2_000)), shop.step('ship', 500)]).then(() => sorry(shop)),
  ],
  [
    'wins with a charge once its rival has let it',
    'SUCCEEDED charge poll',
    (shop) => {
      const gate = Promise.withResolvers<void>();
      const pay = async () => void [await shop.charge(100), await gate.promise];
      const watch = async () => {
        await shop.step('poll', 500, { undo: 'harmless' });
        gate.resolve();
        await new Promise(() => undefined);
      };
      return Promise.race([pay(), watch()]);
    },
  ],
  [
    'gives up on an unknown loser that has charged, and then mails',
    'FAILED charge mail sorry',
    async (shop) => {
      const collect = () => shop.step('charge', 100).then(() => shop.step('mail', 2_000, { undo: 'harmless' }));
      await Promise.race([unknown(collect), shop.sleep(1_000)]);
      await sorry(shop);
    },
  ],
  [
    'lets a branch of a rejected Promise.all finish',
    'SUCCEEDED one two sorry',
    async (shop) => {
      const prepare = async () => void [await shop.step('one', 100), await shop.step('two', 1_000)];
      await Promise.all([prepare(), shop.soldOut(500)]).catch(() => sorry(shop));
    },
  ],
])('a function that %s ends as %s', async (_what, end, order) => expect(await ledgerOf(order)).toBe(end));

test.each<Wrap>([async (start) => start(), async (start) => await start()])(
  'the winner of a race is not refunded if its function was called after the deadline %#',
  async (wrap) => {
    const order = async (shop: Shop) => {
      const deadline = wrap(() => shop.sleep(1_000), shop);
      await Promise.race([wrap(() => shop.charge(500), shop), deadline]);
      await shop.step('ship');
    };
    expect(await ledgerOf(order)).toBe('SUCCEEDED charge ship');
  },
);

// Without the list of all items, this has the same journal as two carriers of which the slower one is forgotten.
test.each([
  ['all items', 'SUCCEEDED'],
  ['the running items', 'FAILED'],
])('a pool whose item ends while the loop sleeps, and that awaits %s, ends as %s', async (awaited, state) => {
  const order = async (shop: Shop) => {
    const [items, running] = [[] as Promise<unknown>[], new Set<Promise<unknown>>()];
    for (const ms of [100, 70, 500, 150]) {
      const item: Promise<unknown> = (async () => await shop.step('send', ms))().finally(() => running.delete(item));
      items.push(item);
      if (running.add(item).size >= 2) await Promise.race(running);
      await shop.sleep(60);
    }
    await Promise.all(awaited === 'all items' ? items : running);
  };
  expect(await ledgerOf(order)).toBe(`${state} send send send send`);
});

test("the manual's pool charges every item", async () => {
  const order = (shop: Shop) => {
    const items = [100, 70, 500, 150].values();
    const worker = async () => {
      for (const ms of items) await shop.charge(ms).then(() => shop.sleep(60));
    };
    return Promise.all([worker(), worker()]);
  };
  expect(await ledgerOf(order)).toBe('SUCCEEDED charge charge charge charge');
});
