export { levelOf } from './runs.js';
