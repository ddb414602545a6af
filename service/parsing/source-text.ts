import { readFileSync, statSync } from 'node:fs';
import { readText } from '../../runtime/node/read-text.js';
import { readJson, type Position, type SourceNode } from '../../scheduler/task-files/index.js';
import { locateConfusables } from './characters.js';
import {
  DocumentTooLarge,
  FileFaultsError,
  memoryCounter,
  parseYamlText,
  toSourceNode,
  WHOLE_FILE,
} from './yaml-text.js';

/** Reads a user's file as JSON if its name ends in .json, and otherwise as YAML. Throws FileFaultsError. */
export function readSource(file: string, maxBytes: number): SourceNode {
  return interpretFile(file, maxBytes, (root) => root);
}

/** Reads a file as `readSource` does, and validates it as `interpretText` does. */
export function interpretFile<T>(file: string, maxBytes: number, interpret: (root: SourceNode) => T): T {
  return interpretText(file, readTextFile(file, maxBytes), interpret);
}

/**
 * Parses a string and passes it to `interpret`. If either step throws FileFaultsError, the error also lists the
 * invisible and look-alike characters that may be the cause.
 */
export function interpretText<T>(file: string, text: string, interpret: (root: SourceNode) => T): T {
  try {
    return interpret(parseSource(file, text));
  } catch (error) {
    if (!(error instanceof FileFaultsError) || error instanceof DocumentTooLarge) throw error;
    throw new FileFaultsError([...error.faults, ...locateConfusables(file, text, error.faults)]);
  }
}

export function parseSource(file: string, text: string): SourceNode {
  if (!/\.json$/i.test(file)) return toSourceNode(parseYamlText(file, text));
  const read = readJson(file, text, memoryCounter(file));
  if (!read.ok) throw new FileFaultsError([read.fault]);
  return read.node;
}

/** Throws FileFaultsError. */
export function readTextFile(file: string, maxBytes: number): string {
  const failed = (message: string): FileFaultsError =>
    new FileFaultsError([{ file, ...WHOLE_FILE, field: '', message }]);
  return readText(readBytes(file, maxBytes, failed), failed);
}

function readBytes(file: string, maxBytes: number, failed: (message: string) => FileFaultsError): Buffer {
  try {
    const stats = statSync(file);
    if (stats.isDirectory()) throw failed('this is a folder, but a file is expected');
    if (!stats.isFile()) throw failed('this is not a regular file');
    if (stats.size > maxBytes)
      throw failed(`the file has ${stats.size} bytes, and the limit is ${maxBytes}; make it smaller`);
    return readFileSync(file);
  } catch (error) {
    if (error instanceof FileFaultsError) throw error;
    const { code, message } = error as NodeJS.ErrnoException;
    if (code === 'ENOENT' || code === 'ENOTDIR') throw failed('there is no such file');
    if (code === 'EACCES') throw failed('permission to read this file was denied; change its permissions');
    throw failed(message);
  }
}

export type Path = readonly (string | number)[];

/** The position of the node at a path, or of its nearest existing ancestor. */
export function positionOf(root: SourceNode, path: Path): Position {
  const child = path[0] === undefined ? undefined : childOf(root, path[0]);
  return child === undefined ? root.at : positionOf(child, path.slice(1));
}

function childOf(node: SourceNode, part: string | number): SourceNode | undefined {
  if (node.kind === 'list') return typeof part === 'number' ? node.items[part] : undefined;
  return node.kind === 'map' ? node.entries.find(({ key }) => key === part)?.value : undefined;
}

/** Converts a document to plain values. Throws FileFaultsError for a duplicate field. */
export function valueOf(file: string, node: SourceNode, path = ''): unknown {
  if (node.kind === 'scalar') return node.value;
  if (node.kind === 'list') return node.items.map((item, i) => valueOf(file, item, `${path}[${i}]`));
  const fields = new Map<string, unknown>();
  for (const { key, keyAt, value } of node.entries) {
    const field = path === '' ? key : `${path}.${key}`;
    if (fields.has(key)) {
      throw new FileFaultsError([{ file, ...keyAt, field, message: 'appears twice; remove one of them' }]);
    }
    fields.set(key, valueOf(file, value, field));
  }
  return Object.fromEntries(fields);
}
