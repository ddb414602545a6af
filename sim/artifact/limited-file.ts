import { readFileSync, statSync } from 'node:fs';
import { readText } from '../../runtime/node/read-text.js';
import { BadInputError } from './bad-input.js';

/** The size limit of the files that the simulator writes and reads. V8's longest string is only a little longer. */
export const FILE_BYTES_MAX = 500_000_000;

/**
 * Reads a user-supplied text file.
 * @throws BadInputError if the file is missing, larger than `bytesMax`, or not valid text.
 */
export function readLimited(file: string, bytesMax: number): string {
  try {
    const { size } = statSync(file);
    if (size > bytesMax) throw new BadInputError(`${file}: the file has ${size} bytes, but the limit is ${bytesMax}`);
    return readText(readFileSync(file), (problem) => new BadInputError(`${file}: ${problem}`));
  } catch (error) {
    if (error instanceof BadInputError) throw error;
    throw new BadInputError(`${file}: ${reasonOf(error)}`);
  }
}

function reasonOf(error: unknown): string {
  const { code, message } = error as { code?: unknown; message: string };
  if (code === 'ENOENT') return 'no such file';
  if (code === 'EISDIR') return 'this is a folder, not a file';
  if (code === 'EACCES') return 'no permission to read it';
  return message;
}
