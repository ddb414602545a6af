import { readFileSync, writeFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';

/** Resolves a path from the top folder of the kit. */
export const inKit = (path) => fileURLToPath(new URL(`../${path}`, import.meta.url));
export const readJson = (file) => JSON.parse(readFileSync(file, 'utf8'));
export const writeJson = (file, value) => writeFileSync(file, `${JSON.stringify(value, null, 1)}\n`);
