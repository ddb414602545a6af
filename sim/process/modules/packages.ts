// Finds the package that a file belongs to. Results are kept for the life of the thread.
import { existsSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { moduleText } from './module-text.js';

interface Manifest {
  readonly type?: string;
  readonly scripts?: Readonly<Record<string, string>>;
  readonly description?: string;
  readonly keywords?: readonly string[];
}

const packageFolders = new Map<string, string | undefined>();
const manifests = new Map<string, Manifest>();

/** The closest folder with a package.json, or else the file's own folder. */
export function packageFolderOf(file: string): string {
  return findPackageFolder(dirname(file)) ?? dirname(file);
}

export function packageNameOf(file: string): string | undefined {
  return /.*\/node_modules\/((?:@[^/]+\/)?[^/]+)/.exec(file.replaceAll('\\', '/'))?.[1];
}

export function isInModulePackage(file: string): boolean {
  return packageTypeOf(file) === 'module';
}

export function packageTypeOf(file: string): string | undefined {
  return manifestOf(file).type;
}

/** The contents of the closest package.json. */
export function manifestOf(file: string): Manifest {
  const folder = findPackageFolder(dirname(file));
  if (folder === undefined) return {};
  if (!manifests.has(folder)) {
    const text = moduleText(readFileSync(join(folder, 'package.json')));
    manifests.set(folder, JSON.parse(text) as Manifest);
  }
  return manifests.get(folder)!;
}

function findPackageFolder(folder: string): string | undefined {
  if (!packageFolders.has(folder)) {
    const parent = dirname(folder);
    const isHere = existsSync(join(folder, 'package.json'));
    packageFolders.set(folder, isHere ? folder : parent === folder ? undefined : findPackageFolder(parent));
  }
  return packageFolders.get(folder);
}
