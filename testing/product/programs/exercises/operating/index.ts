export * from './flow.js';
export * from './http-api.js';
export * from './http-work.js';
export * from './remote.js';
