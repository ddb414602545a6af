/**
 * @deprecated Import from `protocols/store/`. This path is kept for applications that import it from the 0.1.0 build.
 */
// oxlint-disable-next-line orrery/no-restricted-syntax -- This deprecated path re-exports the whole module.
export * from '../../store/index.js';
