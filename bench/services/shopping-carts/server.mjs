// Shopping carts that colleagues can fill together.
import { connectRedis, db, first, HttpError, isFixed, listen, redis, requirePremiumPlan, route } from '../platform.mjs';

const parseCart = (json) => JSON.parse(json) ?? { items: [], discountPercent: 0 };

async function updateCart(id, change) {
  const key = `cart:${id}`;
  const connection = isFixed ? connectRedis({ retryStrategy: null, connectTimeout: 0 }) : redis;
  try {
    for (;;) {
      await connection.watch(key);
      const cart = parseCart(await connection.get(key));
      change(cart);
      if (await connection.multi().set(key, JSON.stringify(cart)).exec()) return cart;
    }
  } finally {
    if (isFixed) connection.disconnect();
  }
}

route('POST', '/carts/:id/items', async ({ params, body }) => {
  const product = await first(db, 'SELECT sku, cents FROM products WHERE sku = $1', [body.sku]);
  if (!product) throw new HttpError(404, 'No such product.');
  return updateCart(params.id, (cart) => cart.items.push(product));
});

route('PUT', '/carts/:id/coupon', async ({ user, params, body }) => {
  await requirePremiumPlan(user);
  const coupon = await first(db, 'SELECT percent FROM coupons WHERE code = $1', [body.code]);
  if (!coupon) throw new HttpError(404, 'No such coupon.');
  return updateCart(params.id, (cart) => (cart.discountPercent = coupon.percent));
});

route('GET', '/carts/:id', async ({ params }) => parseCart(await redis.get(`cart:${params.id}`)));

listen();
