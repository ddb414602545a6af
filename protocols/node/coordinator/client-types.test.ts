import { expectTypeOf, it } from 'vitest';
import type { CoordinatorClient, WatchEvent } from './index.js';

interface Price {
  readonly cents: number;
}

it('infers the result of the work, and accepts only plain data as a value', () => {
  const use = async (store: CoordinatorClient, price: Price): Promise<void> => {
    expectTypeOf(await store.lock('a', ({ token }) => Promise.resolve(token))).toEqualTypeOf<number>();
    await store.lead('a', ({ guard, signal }) => store.put('k', price, { guard, signal }));
    for await (const event of store.watch('k')) expectTypeOf(event).toEqualTypeOf<WatchEvent>();
    // @ts-expect-error A Date is not plain data.
    await store.put('k', { at: new Date() });
    // @ts-expect-error The option is misspelt.
    await store.lock('a', () => 1, { ttl: 1000 });
  };
  expectTypeOf(use).toBeFunction();
});
