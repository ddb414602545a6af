// Checks that TypeScript resolves every export of an npm tarball as Node and bundlers do.
import { readFileSync } from 'node:fs';
import { checkPackage, createPackageFromTarballData, type Package } from '@arethetypeswrong/core';
import { getOrInsert } from '../../runtime/collections/lists.js';

/** Only ES modules and bundlers are checked, because `orrery/vitest` cannot be required. */
const IGNORED_RESOLUTIONS: readonly string[] = ['node10', 'node16-cjs'];

/** The library scans all files of the package for each lookup. Without a cache, that is three quarters of its run time. */
function cacheDirectoryLookups(packed: Package): Package {
  const scan = packed.directoryExists.bind(packed);
  const cache = new Map<string, boolean>();
  packed.directoryExists = (path) => {
    return getOrInsert(cache, path, () => scan(path));
  };
  return packed;
}

const tarball = process.argv[2];
if (tarball === undefined) throw new Error('No tarball was given. Pass the path of the file that `npm pack` wrote.');
const analysis = await checkPackage(cacheDirectoryLookups(createPackageFromTarballData(readFileSync(tarball))));
if (analysis.types === false) throw new Error(`${tarball} has no type declarations. Build before you pack.`);
const problems = analysis.problems.filter(
  (problem) => !('resolutionKind' in problem && IGNORED_RESOLUTIONS.includes(problem.resolutionKind)),
);
for (const problem of problems) console.error(problem);
console.log(`package types: ${Object.keys(analysis.entrypoints).length} exports, ${problems.length} problems`);
if (problems.length > 0) process.exitCode = 1;
