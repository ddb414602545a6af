import { realpathSync } from 'node:fs';
import { basename, dirname, join, sep } from 'node:path';

interface DataSettings {
  readonly dataDirectory: string;
  readonly archive?: { readonly directory?: string | undefined } | undefined;
}

/** Says why commands may not start in `directory`, if a careless `rm` there would delete the node's data. */
export function findDataIn(directory: string, { dataDirectory, archive }: DataSettings): string | undefined {
  const place = realPathOf(directory);
  const isWithin = (folder: string): boolean => `${place}${sep}`.startsWith(`${realPathOf(folder)}${sep}`);
  const holdsData =
    [dataDirectory, archive?.directory].some((folder) => folder !== undefined && realPathOf(folder) === place) ||
    ['log', 'archive'].some((name) => isWithin(join(dataDirectory, name)));
  return holdsData ? `${directory} holds the node's data, which a command could delete; use another folder` : undefined;
}

/** Resolves the symbolic links in the part of an absolute path that exists. */
function realPathOf(path: string): string {
  try {
    return realpathSync(path);
  } catch {
    return path === dirname(path) ? path : join(realPathOf(dirname(path)), basename(path));
  }
}
