import { nodeProcess, scenario } from 'orrery/sim';

export default scenario({
  name: 'seats',
  programs: {
    shop: () => [nodeProcess(new URL('./server.js', import.meta.url))],
    buyer: () => [nodeProcess(new URL('./client.js', import.meta.url))],
  },
  setup: () => ({ nodes: [{ id: 'shop' }, { id: 'buyer', role: 'client' }] }),
});
