export { LEVELS } from './gate.js';
export { levelOf } from './runs.js';
