import { opendir } from './dir.js';
import * as files from './file-operations.js';
import * as paths from './path-operations.js';
import type { Steps } from './steps.js';
import type { SystemCalls } from './system-calls.js';
import { cp, rm, rmdir } from './tree-operations.js';

/** It validates its arguments before its first step. */
export type Operation = (calls: SystemCalls, ...args: unknown[]) => Steps<unknown>;

/** The operations that take a path. They exist in all three calling styles. */
export const PATH_OPERATIONS = {
  access: paths.access,
  appendFile: files.appendFile,
  chmod: paths.chmod.bind(null, ''),
  chown: paths.chown.bind(null, ''),
  copyFile: files.copyFile,
  cp,
  lchown: paths.chown.bind(null, 'l'),
  link: paths.link,
  lstat: paths.stat.bind(null, 'l'),
  lutimes: paths.utimes.bind(null, 'l'),
  mkdir: paths.mkdir,
  mkdtemp: paths.mkdtemp,
  open: files.open,
  opendir,
  readdir: (calls, path, options) => paths.readdir(calls, path, options),
  readFile: files.readFile,
  readlink: paths.readlink,
  realpath: paths.realpath,
  rename: paths.rename,
  rm,
  rmdir,
  stat: paths.stat.bind(null, ''),
  statfs: paths.statfs,
  symlink: paths.symlink,
  truncate: files.truncate,
  unlink: paths.unlink,
  utimes: paths.utimes.bind(null, ''),
  writeFile: files.writeFile,
} satisfies Record<string, Operation>;

/** The operations that take a descriptor. Their promise versions are the methods of `FileHandle`. */
export const DESCRIPTOR_OPERATIONS = {
  close: files.close,
  fchmod: paths.chmod.bind(null, 'f'),
  fchown: paths.chown.bind(null, 'f'),
  fdatasync: (calls, fd) => files.fsync(calls, fd, 'fdatasync'),
  fstat: paths.stat.bind(null, 'f'),
  fsync: (calls, fd) => files.fsync(calls, fd),
  ftruncate: files.ftruncate,
  futimes: paths.utimes.bind(null, 'f'),
  read: files.read,
  readv: files.readv,
  write: files.write,
  writev: files.writev,
} satisfies Record<string, Operation>;
