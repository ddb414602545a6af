import { createRequire } from 'node:module';
import { orUndefined } from '../../../runtime/assert.js';

/** Whether an optional package can be loaded. A clone has all of them, but an installed Orrery may not. */
export function isInstalled(name: string): boolean {
  return orUndefined(() => createRequire(import.meta.url).resolve(name)) !== undefined;
}
