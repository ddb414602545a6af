import { createRequire } from 'node:module';
import { pathToFileURL } from 'node:url';
import { NodeSetupError } from '../../runtime/node/setup-error.js';
import { orUndefined } from '../../runtime/assert.js';

/** The URL of this module, or of the bundle that contains it. A CommonJS bundle has no `import.meta.url`. */
const MODULE_URL = (import.meta.url as string | undefined) ?? pathToFileURL(__filename).href;
const PATH_IN_PACKAGE = /(dist\/service\/packaging\/package-files\.js|service\/packaging\/package-files\.ts)$/;

/** Loads a package from `node_modules` at run time. Bundlers do not follow these calls. */
export const requireInstalled: NodeJS.Require = createRequire(MODULE_URL);

/** Whether the application was bundled, so that Orrery's code no longer runs from its package. */
export const IS_BUNDLED = !PATH_IN_PACKAGE.test(MODULE_URL);

/** The URL of a file of the package, such as `dist/dashboard/index.html`. Undefined in a bundle that cannot resolve the package. */
export function findPackageFile(path: string): URL | undefined {
  if (!IS_BUNDLED) return new URL(path, MODULE_URL.replace(PATH_IN_PACKAGE, ''));
  return orUndefined(() => new URL(path, pathToFileURL(requireInstalled.resolve('orrery/package.json'))));
}

/** Like `findPackageFile`, but throws a NodeSetupError naming the `feature` and the fix if there is no such file. */
export function packageFile(path: string, feature: string): URL {
  const url = findPackageFile(path);
  if (url === undefined) throw new NodeSetupError(missingFilesMessage(feature));
  return url;
}

export function missingFilesMessage(feature: string): string {
  return (
    `${feature} needs files of the orrery package that a bundle does not contain. ` +
    'Install orrery in a node_modules folder next to the bundle.'
  );
}
