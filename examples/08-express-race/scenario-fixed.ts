import { nodeProcess, scenario } from 'orrery/sim';
import seats from './scenario.js';

export default scenario({
  ...seats,
  name: 'seats-fixed',
  programs: { ...seats.programs, shop: () => [nodeProcess(new URL('./server-fixed.js', import.meta.url))] },
});
