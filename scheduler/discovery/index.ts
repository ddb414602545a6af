export { chooseInstance, type Balancer } from './balancer.js';
export { CHECK_TASK } from './health-checks.js';
export { instancesIn, SERVICE_LIMITS, validateRegistration } from './instance.js';
