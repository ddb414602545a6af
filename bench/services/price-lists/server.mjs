// A catalogue with a price history, from which quotes are computed.
import { db, first, HttpError, isFixed, listen, requirePremiumPlan, route, transaction } from '../platform.mjs';

const VALID_FROM = isFixed
  ? "greatest(clock_timestamp(), (SELECT max(valid_from) + interval '1 microsecond' FROM price_history WHERE sku = $1))"
  : 'now()';

function changePrice(sku, newPrice) {
  return transaction(async (client) => {
    const product = await first(client, 'SELECT cents FROM products WHERE sku = $1 FOR UPDATE', [sku]);
    if (!product) throw new HttpError(404, 'No such product.');
    const cents = newPrice(product.cents);
    await client.query('UPDATE products SET cents = $2 WHERE sku = $1', [sku, cents]);
    await client.query(`INSERT INTO price_history VALUES ($1, $2, ${VALID_FROM})`, [sku, cents]);
    return { cents };
  });
}

route('PUT', '/products/:sku/price', ({ params, body }) => changePrice(params.sku, () => body.cents));

route('POST', '/products/:sku/markdowns', async ({ user, params, body }) => {
  await requirePremiumPlan(user);
  return changePrice(params.sku, (cents) => Math.round(cents * (1 - body.percent / 100)));
});

route('GET', '/products/:sku', ({ params }) => first(db, 'SELECT * FROM products WHERE sku = $1', [params.sku]));

route('GET', '/products/:sku/quote', ({ params }) =>
  first(db, 'SELECT cents, valid_from FROM price_history WHERE sku = $1 ORDER BY valid_from DESC LIMIT 1', [
    params.sku,
  ]),
);

listen();
