export { forgottenMs } from './remembered-key.js';
export { RETENTION_ACTOR } from './requests.js';
export { KEYS_REMEDY } from './key-space.js';
