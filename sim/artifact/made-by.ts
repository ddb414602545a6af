import { readFileSync } from 'node:fs';
import { createCalendar } from '../../runtime/node/calendar.js';
import type { MadeBy } from './artifact.js';
import { hashBuild } from './build-hash.js';

export function packageVersion(): string {
  // Compiled files are one folder deeper than the sources.
  const path = import.meta.url.includes('/dist/sim/') ? '../../../package.json' : '../../package.json';
  return (JSON.parse(readFileSync(new URL(path, import.meta.url), 'utf8')) as { version: string }).version;
}

/** The versions and build hash of this process. Each can affect the outcome of a seed. */
export function madeByThis(): MadeBy {
  return {
    orrery: packageVersion(),
    node: process.version,
    zoneData: createCalendar().zoneDataVersion,
    build: hashBuild(),
  };
}
