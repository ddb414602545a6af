import type { CrashChoice, DiskImage } from './crash-choice.js';
import type { SimulatedDisk } from './simulated-disk.js';
import type { SimulatedFile } from './simulated-file.js';
import { unsyncedSectors, type ByteRange } from './unsynced-sectors.js';

interface FileChoice {
  readonly length: number;
  readonly lost: readonly ByteRange[];
}

/**
 * Enumerates every possible outcome of a power loss at this moment. Any prefix of the unsynced directory operations can
 * survive. Each surviving file independently keeps its synced bytes plus any prefix of the rest. With `sectorBytes`,
 * any of its unsynced sectors can also be lost.
 */
export function* crashStates({ directory }: SimulatedDisk, sectorBytes?: number): Generator<CrashChoice> {
  for (let count = 0; count <= directory.operationCount; count++) {
    const names = [...directory.namesAfter(count)];
    for (const files of fileChoices(names, 0, sectorBytes)) {
      const lengths = new Map([...files].map(([name, { length }]) => [name, length]));
      if (sectorBytes === undefined) yield { directoryOperations: count, lengths };
      else
        yield {
          directoryOperations: count,
          lengths,
          lost: new Map([...files].map(([name, { lost }]) => [name, lost])),
        };
    }
  }
}

function* fileChoices(
  names: readonly (readonly [string, SimulatedFile])[],
  from: number,
  sectorBytes: number | undefined,
): Generator<Map<string, FileChoice>> {
  const first = names[from];
  if (first === undefined) {
    yield new Map();
    return;
  }
  const [name, file] = first;
  for (const choice of choicesOfFile(file, sectorBytes)) {
    for (const rest of fileChoices(names, from + 1, sectorBytes)) yield rest.set(name, choice);
  }
}

function* choicesOfFile(file: SimulatedFile, sectorBytes: number | undefined): Generator<FileChoice> {
  for (let length = file.syncedLength; length <= file.length; length++) {
    if (sectorBytes === undefined) {
      yield { length, lost: [] };
      continue;
    }
    const sectors = unsyncedSectors(file.syncedLength, length, sectorBytes);
    for (const lost of subsets(sectors)) yield { length, lost };
  }
}

function* subsets<T>(values: readonly T[]): Generator<readonly T[]> {
  for (let subset = 0; subset < 1 << values.length; subset++) {
    yield values.filter((_, place) => ((subset >> place) & 1) === 1);
  }
}

/** The contents of the disk after the given crash outcome. */
export function imageAfter({ directory }: SimulatedDisk, choice: CrashChoice): DiskImage {
  const image = new Map<string, Uint8Array>();
  for (const [name, file] of directory.namesAfter(choice.directoryOperations)) {
    const bytes = file.bytes().slice(0, choice.lengths.get(name) ?? file.syncedLength);
    for (const { from, to } of choice.lost?.get(name) ?? []) bytes.fill(0, from, to);
    image.set(name, bytes);
  }
  return image;
}
