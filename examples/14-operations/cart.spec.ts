import { postgres } from 'orrery/sim';
import { simulateServers } from 'orrery/vitest';

const post = (path: string) => fetch(`http://shop:3000${path}`, { method: 'POST' });

simulateServers('the shop has no races', {
  servers: {
    db: postgres({ init: 'CREATE TABLE carts (id serial, cents int, paid bool DEFAULT false)' }),
    shop: { module: './server.js', replicas: 2 },
    bank: { module: './bank.js', role: 'sink' },
  },
  setup: async () => (await (await post('/carts')).json()) as { id: number },
  operations: {
    addItem: (cart) => post(`/carts/${cart.id}/items`),
    checkOut: (cart) => post(`/carts/${cart.id}/checkout`),
  },
});
