import { createRequire } from 'node:module';

/** Whether an optional package can be loaded. A clone has all of them, but an installed Orrery may not. */
export function isInstalled(name: string): boolean {
  try {
    createRequire(import.meta.url).resolve(name);
    return true;
  } catch {
    return false;
  }
}
