import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { at, ledgerOf, type Order, type Shop } from '../../../testing/durable/ledger.fixture.js';

type Code =
  | readonly ['charge' | 'ship' | 'paid' | 'mail' | 'sleep', number]
  | readonly ['sequence' | 'all' | 'later', Code, Code]
  | readonly ['reminded', Code];

const { code } = fc.letrec<{ code: Code }>((tie) => ({
  code: fc.oneof(
    { maxDepth: 3 },
    fc.tuple(fc.constantFrom('charge', 'ship', 'paid', 'mail', 'sleep'), fc.integer({ min: 1, max: 900 })),
    fc.tuple(fc.constantFrom('sequence', 'all', 'later'), tie('code'), tie('code')),
    fc.tuple(fc.constant('reminded'), tie('code')),
  ),
}));

const mail = (shop: Shop, ms: number) => shop.step('mail', ms, { undo: 'harmless' });
/** Starts its work only after the race has begun, so that its calls are unknown. */
const unknown = (start: () => Promise<unknown>) => Promise.resolve().then(start);

async function remind(shop: Shop) {
  await shop.sleep(300);
  await mail(shop, 10);
  await shop.sleep(99_000);
}

async function execute(shop: Shop, one: Code, start: Order = remind): Promise<unknown> {
  const inner = (part: Code) => execute(shop, part, start);
  if (one[0] === 'sequence') return [await inner(one[1]), await inner(one[2])];
  if (one[0] === 'all') return await Promise.all([inner(one[1]), inner(one[2])]);
  if (one[0] === 'reminded') return await Promise.race([inner(one[1]), start(shop)]);
  if (one[0] === 'later') {
    const helper = inner(one[1]);
    return [await inner(one[2]), await helper];
  }
  const [kind, ms] = one as readonly [string, number];
  if (kind === 'paid') return await shop.run.waitFor(`paid-${ms}`);
  if (kind === 'charge') return await shop.charge(ms);
  return await (kind === 'ship' ? shop.step('ship', ms) : kind === 'mail' ? mail(shop, ms) : shop.sleep(ms));
}

/** A signal for each wait. A name that is awaited twice would make the code a loop that waits for its next signal. */
function signalsOf(one: Code) {
  const leaves: unknown[] = one.flat(9);
  const times = leaves.flatMap((leaf, index) => (leaf === 'paid' ? (leaves[index + 1] as number) : []));
  fc.pre(new Set(times).size === times.length);
  return times.map((ms) => at(`paid-${ms}`, ms));
}

test('a run does not succeed with the charge, shipment or payment of an unknown loser', async () => {
  await fc.assert(
    fc.asyncProperty(code, fc.constantFrom(1_000, 50_000), fc.boolean(), async (body, restMs, isBeatenByStep) => {
      const order: Order = async (shop) => {
        const loser = unknown(() => execute(shop, body).then(() => shop.sleep(restMs)));
        await Promise.race([loser, isBeatenByStep ? mail(shop, 500) : shop.sleep(500)]);
        await Promise.all([0, 20_000].map(async (ms) => ms > 0 && mail(shop, ms)));
      };
      const hasEffect = /charge|ship|paid/.test(body.join());
      expect(await ledgerOf(order, { signals: signalsOf(body) })).toMatch(hasEffect ? /^FAILED/ : /^SUCCEEDED/);
    }),
  );
});

// Such a reminder can be paired with the wrong call. The loser may then be stopped, or a run without effects may fail.
test('a run does not keep the charge or shipment of a loser whose reminders start in a callback', async () => {
  await fc.assert(
    fc.asyncProperty(code, fc.constantFrom(1_000, 50_000), async (body, restMs) => {
      const order: Order = async (shop) => {
        const work = () => execute(shop, body, () => unknown(() => remind(shop)));
        await Promise.race([unknown(() => work().then(() => shop.sleep(restMs))), shop.sleep(500)]);
        await mail(shop, 20_000);
      };
      const [state, ...effects] = (await ledgerOf(order, { signals: signalsOf(body) })).split(' ');
      const count = (name: string) => effects.filter((one) => one === name).length;
      const keepsEffect = count('ship') > 0 || count('charge') > count('refund');
      expect(keepsEffect && state).not.toBe('SUCCEEDED');
    }),
  );
});

test('a run succeeds with the work that it has awaited, beside an unknown loser', async () => {
  await fc.assert(
    fc.asyncProperty(code, code, async (winner, sequel) => {
      const body: Code = ['sequence', ['reminded', winner], sequel];
      const ledger = await ledgerOf((shop) => execute(shop, body).then(() => null), { signals: signalsOf(body) });
      expect(ledger).toMatch(/^SUCCEEDED(?!.*refund)/);
    }),
  );
});

test.each<[string, Order]>([
  ['a loop', ({ run }) => run.waitFor('add').then(() => Promise.race([run.waitFor('add'), run.waitFor('remove')]))],
  ['an optional listener', async ({ run }) => [run.allowUnread('add'), await run.waitFor('add')]],
])('%s that has read a signal may be an unknown loser', async (_what, listen) => {
  const order: Order = async (shop) => {
    await Promise.race([unknown(() => listen(shop).then(() => shop.sleep(9_000))), shop.sleep(1_000)]);
    await shop.charge();
  };
  expect(await ledgerOf(order, { signals: [at('add', 100)] })).toBe('SUCCEEDED charge');
});

test('a branch that has charged before its Promise.all rejects fails the run', async () => {
  const order: Order = async (shop) => {
    await Promise.all([unknown(() => shop.charge(100)), shop.soldOut(500)]).catch(() => undefined);
    await shop.charge();
  };
  expect(await ledgerOf(order)).toBe('FAILED charge charge');
});

test.each<
  [string, (shop: Shop) => [loser: () => Promise<unknown>, sequel: () => Promise<unknown>, deadline?: Promise<unknown>]]
>([
  [
    'a lookup',
    (shop) => {
      const lookup = unknown(() => mail(shop, 2_000));
      return [async () => [await shop.charge(100), await lookup], () => lookup];
    },
  ],
  [
    'its deadline',
    (shop) => {
      const deadline = shop.sleep(1_000);
      const loser = async () => [await shop.charge(100), await Promise.race([shop.cancel(), deadline])];
      return [loser, () => mail(shop, 1), deadline];
    },
  ],
  [
    'a lock, which the loser has released,',
    (shop) => {
      let last: Promise<unknown> = Promise.resolve();
      const locked = (work: () => Promise<unknown>) => (last = last.then(work));
      return [() => locked(() => shop.charge(1_500)), () => locked(() => mail(shop, 1))];
    },
  ],
  [
    'a lookup that the loser has started',
    (shop) => {
      let lookup: Promise<unknown> | undefined;
      const lookUp = () => (lookup ??= mail(shop, 2_000));
      return [async () => [await shop.charge(100), await lookUp(), await shop.cancel()], lookUp];
    },
  ],
  [
    'a lock',
    (shop) => {
      let last: Promise<unknown> = Promise.resolve();
      const locked = (work: () => Promise<unknown>) => (last = last.then(work));
      return [
        async () => [await locked(() => shop.charge(1_500)), await shop.cancel()],
        () => locked(() => mail(shop, 1)),
      ];
    },
  ],
])('a loser that has charged fails the run although the function shares %s with it', async (_what, partsOf) => {
  const order: Order = async (shop) => {
    const [loser, sequel, deadline = shop.sleep(1_000)] = partsOf(shop);
    await Promise.race([unknown(loser), deadline]);
    await sequel();
  };
  expect(await ledgerOf(order)).toBe('FAILED charge mail');
});

test('Array.fromAsync counts as awaiting its steps', async () => {
  const order: Order = async (shop) => {
    await Promise.race([unknown(() => remind(shop)), shop.sleep(100)]);
    await Array.fromAsync([1, 2], (ms) => shop.step('send', ms));
  };
  expect(await ledgerOf(order)).toBe('SUCCEEDED send send');
});
