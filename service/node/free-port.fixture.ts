export { freePort } from '../../testing/cluster/free-port.js';
