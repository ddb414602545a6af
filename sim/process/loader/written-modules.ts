// A program may load a file that it has written, such as a copy of its default settings. The file is on the node's disk.
import { dirname, normalize, resolve } from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { Directory, File, type Inode } from '../fs/inodes.js';
import { realContents, realFile } from '../host/real-files.js';
import { usedTrees } from '../fs/visible-files.js';
import type { Process } from '../process.js';
import { isPath, type RequestKind } from '../modules/resolve.js';
import { namesTo } from '../fs/host-paths.js';
import { moduleText } from '../modules/module-text.js';

const REQUIRE_SUFFIXES = ['', '.js', '.json', '/index.js', '/index.json'];

/** The source of a file on the node's disk, unless the real file at that path is the same. */
export function writtenSource({ system }: Process, file: string): string | undefined {
  let inode: Inode | undefined = usedTrees.get(system)?.root;
  if (inode === undefined) return undefined;
  // A folder that has not been listed has no changes.
  for (const name of namesTo(file)) inode = inode instanceof Directory ? inode.knownEntries.get(name) : undefined;
  if (!(inode instanceof File) || (inode.isOriginal && inode.realPath === file)) return undefined;
  const bytes = inode.data.view();
  if (realFile(file)?.kind === 'file' && bytes.equals(realContents(file))) return undefined;
  return moduleText(bytes);
}

/** Resolves a path or a file URL to a written file. */
export function findWritten(
  process: Process,
  kind: RequestKind,
  request: string,
  parentFile: string,
): string | undefined {
  if (!isPath(request) && !(kind === 'import' && request.startsWith('file:'))) return undefined;
  const candidates =
    kind === 'import'
      ? [fileURLToPath(new URL(request, pathToFileURL(parentFile)))]
      : REQUIRE_SUFFIXES.map((suffix) => normalize(resolve(dirname(parentFile), request) + suffix));
  return candidates.find((file) => writtenSource(process, file) !== undefined);
}
