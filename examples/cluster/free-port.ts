export { freePort } from '../../cli/trials/free-port.js';
