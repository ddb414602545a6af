export { changedFields } from './changed-fields.js';
export { findDefinitionFault } from './validate/validate-definition.js';
export { validateLimit } from './validate/validate-routing.js';
export { variableOf } from './validate/validate-steps.js';
export { findFieldNeedingDispatcher } from './dispatcher-fields.js';
