// The names of the errors that bad input can cause. Errors are matched by name, because `instanceof` would require
// loading every module that defines one.
const NAMES: ReadonlySet<string> = new Set([
  'UsageError',
  'BadInputError',
  'InvalidRun',
  'InvalidPlan',
  'ModuleNotUsable',
  'DirectoryInUseError',
  'NodeSetupError',
  'FileFaultsError',
  'ControlError',
  'JournalError',
  'RecordingError',
  'HistoryError',
]);

/** True if the user caused the error, so that it should be printed without a stack trace. */
export function isUserError(error: unknown): error is Error {
  return error instanceof Error && (NAMES.has(error.name) || isUnwritable(error));
}

const FS_ERROR_MESSAGES: Readonly<Record<string, string>> = {
  ENOENT: 'no such file or directory. Create it first, or use another path.',
  EACCES: 'permission denied. Change the permissions, or use another path.',
  EISDIR: 'this is a directory. Specify a file.',
  ENOTDIR: 'part of this path is a file, not a directory. Use another path.',
  EROFS: 'the file system is read-only. Use another path.',
  EEXIST: 'a directory is needed here, but a file with this name exists. Use another path.',
  EPERM: 'writing is not permitted. Use another path.',
  ENOSPC: 'the disk is full. Free some space, or use another path.',
  EDQUOT: 'the disk quota is exceeded. Free some space, or use another path.',
  EFBIG: 'the file is too large for this file system. Use another path.',
  EIO: 'disk I/O error. Use another path.',
  ENAMETOOLONG: 'the name is too long. Use a shorter one.',
  ELOOP: 'too many levels of symbolic links. Use another path.',
  ENXIO: 'no process is reading from it. Start the reader first.',
};

/** The message to print for a user error. File system errors include the path. */
export function userErrorMessage(error: Error): string {
  const { code, path } = error as NodeJS.ErrnoException;
  const problem = FS_ERROR_MESSAGES[code ?? ''];
  return NAMES.has(error.name) || problem === undefined || path === undefined ? error.message : `${path}: ${problem}`;
}

/** Describes why a file could not be written. Accepts any error. */
export function describeWriteError(error: unknown, file: string): string {
  const { code, message } = error as NodeJS.ErrnoException;
  return `${file}: ${FS_ERROR_MESSAGES[code ?? ''] ?? message}`;
}

function isUnwritable(error: Error): boolean {
  const { code, path } = error as NodeJS.ErrnoException;
  return typeof path === 'string' && FS_ERROR_MESSAGES[code ?? ''] !== undefined;
}
