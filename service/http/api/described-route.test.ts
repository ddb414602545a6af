import { expect, it } from 'vitest';
import { z } from 'zod';
import { postRoute } from './described-route.js';

it('validates a list in a body only up to its first wrong item', async () => {
  let validated = 0;
  const item = z.custom(() => ++validated === 0, { error: 'is wrong', abort: true });
  const route = postRoute('x', { json: z.strictObject({ items: z.array(item) }), handle: () => undefined } as never);
  const body = JSON.stringify({ items: Array(1000).fill(0) });
  const reply = await route.respond({ named: {}, query: new URLSearchParams(), body } as never);
  expect(reply).toMatchObject({ status: 400, body: expect.stringContaining('is wrong') });
  expect(validated).toBe(1);
});
