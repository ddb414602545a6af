import { createRequire } from 'node:module';
import { dirname } from 'node:path';

/** The folder of the package that runs. Pages are bundled from its `dist`, since an installed package has no sources. */
export const PACKAGE_ROOT = dirname(createRequire(import.meta.url).resolve('orrery/package.json'));
