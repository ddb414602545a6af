// Notices what a trial does to a server's files. `../server-files.ts` compares that with the serial orders.
import { isUtf8 } from 'node:buffer';
import { hash } from 'node:crypto';
import { getOrInsert } from '../../../../runtime/collections/lists.js';
import { withoutIds } from '../../../faults/aiming/activity.js';
import { FileSystem } from '../../../process/fs/file-system.js';
import { File, Symlink, type Directory, type Inode } from '../../../process/fs/inodes.js';
import { SimulatedMachine } from '../../../process/machine.js';
import { shortPath } from '../../../process/modules/source-places.js';
import type { NodePlan } from '../../../scenario.js';
import type { SteeredRun } from './steered-run.js';

export interface FileChange {
  /** The entry for `accept`, such as `api:/tmp/*.json`. */
  readonly name: string;
  readonly path: string;
  /** What the trial has appended, or else what it has left at the path. */
  readonly text: string;
  /** Whether the trial has only appended text, to a file that the server has never opened for reading. */
  readonly isOutput: boolean;
  /** If set, `text` has only a digest of the contents. */
  readonly isBinary?: boolean;
}

interface FileWrites {
  readonly changes: readonly FileChange[];
  /** See `ServerChanges.hasWrittenData`. */
  readonly hasWrittenData: boolean;
}

/** What was at a path before a trial first changed it, and whether the trial has only created a file or appended whole lines. */
interface Start {
  readonly inode: Inode | undefined;
  readonly size: number;
  onlyGrew: boolean;
}

/** Starts to watch a server. The returned function stops that, and lists the changes. */
export function watchFiles(run: SteeredRun, node: NodePlan): () => FileWrites {
  const machine = run.hostOf(node.id).machineHost?.machine;
  if (!(machine instanceof SimulatedMachine)) return () => ({ changes: [], hasWrittenData: false });
  const files = machine.device(FileSystem);
  const starts = new Map<Directory, Map<string, Start>>();
  files.beforeChange = (directory, name, grows) => {
    const inode = directory.entries.get(name);
    const inDirectory = getOrInsert(starts, directory, () => new Map<string, Start>());
    const start = getOrInsert(inDirectory, name, () => ({ inode, size: inode?.size ?? 0, onlyGrew: true }));
    // If a line takes two calls, another request could append between them.
    const isMidLine =
      inode instanceof File && inode.size > start.size && inode.data.view(inode.size - 1).toString() !== '\n';
    start.onlyGrew &&= grows && !isMidLine;
  };
  return () => {
    files.beforeChange = undefined;
    const changes = [...starts].flatMap(([directory, inDirectory]) =>
      [...inDirectory].flatMap(([entry, start]) => {
        const inode = directory.entries.get(entry);
        // A temporary file leaves the path as it was.
        if (inode === undefined && start.inode === undefined) return [];
        const path = shortPath(directory.pathOf(entry));
        const name = `${node.hostName ?? node.id}:${withoutIds(path)}`;
        return { name, path, ...contentsOf(inode, start, files.namesOpenedForReading.has(entry)) };
      }),
    );
    const paths = starts.values().reduce((sum, { size }) => sum + size, 0);
    return { changes, hasWrittenData: changes.filter(({ isOutput }) => isOutput).length < paths };
  };
}

function contentsOf(inode: Inode | undefined, start: Start, isRead: boolean): Omit<FileChange, 'name' | 'path'> {
  if (inode === undefined) return { text: '(removed)', isOutput: false };
  if (inode instanceof Symlink) return { text: `(link to ${inode.target})`, isOutput: false };
  const mode = `mode ${inode.permissions.toString(8)}`;
  if (!(inode instanceof File)) return { text: `(folder, ${mode})`, isOutput: false };
  const isAppended = start.onlyGrew && inode.size > start.size && !isRead;
  const bytes = inode.data.view(isAppended ? start.size : 0);
  if (!isUtf8(bytes)) return { text: `(${mode}, SHA-256 ${hash('sha256', bytes)})`, isOutput: false, isBinary: true };
  const text = bytes.toString();
  return isAppended && text.endsWith('\n') ? { text, isOutput: true } : { text: `(${mode}) ${text}`, isOutput: false };
}
