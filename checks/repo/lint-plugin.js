// The lint rules that oxlint does not have built in.
import { noModuleState } from './no-module-state.js';

/** Reports the nodes that match a selector. Each option is `{ selector, message }`, as for ESLint's rule of that name. */
const noRestrictedSyntax = {
  meta: { type: 'problem', schema: { type: 'array' } },
  create: (context) =>
    Object.fromEntries(
      context.options.map(({ selector, message }) => [selector, (node) => context.report({ node, message })]),
    ),
};

export default {
  meta: { name: 'orrery' },
  rules: { 'no-module-state': noModuleState, 'no-restricted-syntax': noRestrictedSyntax },
};
