// This import must come before the import of `yaml`.
import { removeGlobalRequire } from '../packaging/bundle-require.js';
import {
  Composer,
  CST,
  isAlias,
  isCollection,
  isMap,
  isPair,
  isScalar,
  isSeq,
  Lexer,
  LineCounter,
  Parser,
  YAMLParseError,
  type Document,
  type Tags,
  type YAMLError,
  type Node as YamlNode,
} from 'yaml';
import { assert } from '../../runtime/assert.js';
import { heapLimitBytes } from '../../runtime/node/heap/heap-limits.js';
import { findLostDigits } from '../../runtime/parsing/decimal.js';
import type { DefinitionFault, Position, SourceEntry, SourceNode } from '../../scheduler/task-files/index.js';
import { mayHoldSecret, quoted } from './secrets.js';

removeGlobalRequire();

export interface YamlText {
  readonly file: string;
  readonly document: Document.Parsed;
  positionAt(offset: number): Position;
}

/** All validation errors in a user's file, with their positions. The message lists one per line. */
export class FileFaultsError extends Error {
  constructor(readonly faults: readonly DefinitionFault[]) {
    super(faults.map(formatPlace).join('\n'));
    this.name = 'FileFaultsError';
  }
}

/** The position of an error about the whole file, such as a missing or oversized one. */
export const WHOLE_FILE: Position = { line: 0, column: 0 };

/** Parsing a file would need more memory than `memoryCounter` allows. */
export class DocumentTooLarge extends FileFaultsError {
  constructor(
    file: string,
    readonly limitMb: number,
  ) {
    const remedy = limitMb < PARSING_MB_MAX ? 'or raise --max-old-space-size' : 'or write it as JSON';
    const message = `parsing this file needs more than ${limitMb} MB of memory; make it smaller, ${remedy}`;
    super([{ file, ...WHOLE_FILE, field: '', message }]);
  }
}

const MEBIBYTE = 1024 * 1024;
/** Parsing may always use the first amount. Beyond it, the limit is this share of the heap, up to the second amount. */
const PARSING_MB_FREE = 32;
const PARSING_MB_MAX = 1024;
const HEAP_SHARE = 0.75;

/**
 * Returns a function that a parser calls with the memory that it is about to use. A character can take hundreds of
 * bytes, and V8 aborts a process whose heap is full. The function throws DocumentTooLarge before that.
 */
export function memoryCounter(file: string): (bytes: number) => void {
  let usedBytes = 0;
  let limitMb: number | undefined;
  return (bytes) => {
    if ((usedBytes += bytes) <= PARSING_MB_FREE * MEBIBYTE) return;
    limitMb ??= Math.min(PARSING_MB_MAX, Math.floor((HEAP_SHARE * heapLimitBytes()) / MEBIBYTE));
    if (usedBytes > limitMb * MEBIBYTE) throw new DocumentTooLarge(file, limitMb);
  };
}

/** The measured memory of a token, in the syntax tree and the document together. */
const TOKEN_BYTES = 550;
const BLANK_TOKEN_BYTES = 70;
const BLANK_TOKENS: ReadonlySet<string | null> = new Set(['space', 'newline', 'comment']);
/** As in JSON files. */
const DEPTH_MAX = 64;

/** Advice appended to the parser's messages, which only describe the grammar. */
const REMEDIES: Readonly<Record<string, string>> = {
  DUPLICATE_KEY: 'remove one of them',
  BLOCK_AS_IMPLICIT_KEY:
    'fields of the same map must start in the same column, so check the indentation of the next lines',
  BAD_INDENT: 'check the indentation',
  TAB_AS_INDENT: 'use spaces',
  BAD_DIRECTIVE: 'remove this line',
};

/** Replacements for parser messages that users would not understand. */
const SENTENCES: Readonly<Record<string, (message: string) => string>> = {
  MULTIPLE_DOCS: () => 'a second document starts here and would be ignored; put each document in its own file',
  TAG_RESOLVE_FAILED: (message) => {
    const tag = message.slice(message.lastIndexOf(' ') + 1).replace(STANDARD_TAG, '!!');
    return `the tag ${tag} is not supported for this value; remove it, or put the whole value in quotes`;
  },
};

const STANDARD_TAG = 'tag:yaml.org,2002:';
/** The default YAML tags of lists and maps. Writing them explicitly has no effect. */
const PLAIN_TAGS: ReadonlySet<string | undefined> = new Set([undefined, `${STANDARD_TAG}map`, `${STANDARD_TAG}seq`]);

const NO_EXACT_NUMBER = 'YAML would read this as a number and change it; put it in quotes';

const STARRED = "a value that starts with * needs quotes in YAML, as in '*/5 * * * *'";
/** How far back from an error to search for a value that starts with `*`. */
const LINE_READ_MAX = 500;

const ERRORS_SHOWN = 10;
/** Each error has a stack trace, and a file can have one in every character. */
const ERRORS_KEPT = 1000;

/**
 * The parser compares each key with all earlier keys, both for `uniqueKeys` and for `!!omap`. That takes minutes on a
 * large map. `!!omap`, `!!pairs` and `!!set` are known tags in YAML 1.2, and part of the schema after `%YAML 1.1`.
 */
const PARSE_OPTIONS = {
  version: '1.2',
  uniqueKeys: false,
  resolveKnownTags: false,
  customTags: (tags: Tags): Tags =>
    tags.filter((one) => typeof one === 'string' || one.collection === undefined || PLAIN_TAGS.has(one.tag)),
} as const;

function formatPlace({ file, line, column, field, message }: DefinitionFault): string {
  const place = line === WHOLE_FILE.line ? file : `${file}:${line}:${column}`;
  return `${place}: ${field === '' ? '' : `${field}: `}${message}`;
}

/** Parses YAML 1.2, or the declared version. Throws FileFaultsError with the positions of syntax errors. */
export function parseYamlText(file: string, text: string): YamlText {
  const lines = new LineCounter();
  const positionAt = (offset: number): Position => {
    const { line, col } = lines.linePos(offset);
    return { line: Math.max(1, line), column: Math.max(1, col) };
  };
  const document = compose(syntaxTreesOf(file, text, lines, positionAt), text.length);
  const errors = [...document.errors, ...findDuplicateKeys(document, lines)].sort((a, b) => a.pos[0] - b.pos[0]);
  // Warnings count as errors: they mean that the parser read something other than what was written.
  const problems = [...errors, ...document.warnings];
  if (problems.length > 0) throw new FileFaultsError(errorsOf(file, text, problems, positionAt));
  return { file, document, positionAt };
}

/** Feeds the parser one token at a time, so that the limits hold before the memory is spent. */
function* syntaxTreesOf(
  file: string,
  text: string,
  lines: LineCounter,
  positionAt: (offset: number) => Position,
): Generator<CST.Token> {
  const countBytes = memoryCounter(file);
  const parser = new Parser(lines.addNewLine);
  lines.addNewLine(0);
  for (const token of new Lexer().lex(text)) {
    if (token !== CST.SCALAR) countBytes(BLANK_TOKENS.has(CST.tokenType(token)) ? BLANK_TOKEN_BYTES : TOKEN_BYTES);
    const { offset } = parser;
    yield* parser.next(token);
    // The stack also holds the document and the current scalar.
    if (parser.stack.length <= DEPTH_MAX + 2) continue;
    const message = `is nested more than ${DEPTH_MAX} levels deep; flatten it`;
    throw new FileFaultsError([{ file, ...positionAt(offset), field: '', message }]);
  }
  yield* parser.end();
}

/** Builds the first document, as `parseDocument` does, but keeps a limited number of errors. */
function compose(trees: Iterable<CST.Token>, length: number): Document.Parsed {
  const composer = new Composer(PARSE_OPTIONS);
  let errors = 0;
  // The library has no option for this.
  const onError = composer['onError'] as (...error: unknown[]) => void;
  composer['onError'] = (...error: unknown[]): unknown => ++errors <= ERRORS_KEPT && onError(...error);
  const kept = Iterator.from(trees).filter(
    ({ type }) => (type !== 'error' && type !== 'doc-end') || ++errors <= ERRORS_KEPT,
  );
  const [first, second] = composer.compose(kept, true, length);
  assert(first !== undefined, 'the composer returns a document even for an empty file');
  if (second !== undefined)
    first.errors.push(new YAMLParseError([second.range[0], second.range[1]], 'MULTIPLE_DOCS', ''));
  return first;
}

function findDuplicateKeys({ contents }: Document.Parsed, lines: LineCounter): YAMLError[] {
  const errors: YAMLError[] = [];
  const queue: unknown[] = [contents];
  for (const node of queue) {
    if (!isCollection(node)) continue;
    const offsets = new Map<unknown, number>();
    for (const item of node.items) {
      queue.push(isPair(item) ? item.value : item);
      if (!isPair(item) || !isScalar(item.key)) continue;
      const [start, end] = item.key.range!;
      const first = offsets.get(item.key.value);
      if (first === undefined) {
        offsets.set(item.key.value, start);
        continue;
      }
      const message = `the key ${quoted(String(item.key.value))} already appears on line ${lines.linePos(first).line}`;
      errors.push(new YAMLParseError([start, end], 'DUPLICATE_KEY', message));
      if (errors.length === ERRORS_SHOWN) return errors;
    }
  }
  return errors;
}

/** Finds a value that starts with `*` on the error's line, at or before the error. YAML reads it as an alias. */
function starBefore(text: string, offset: number): number | undefined {
  const from = Math.max(0, offset - LINE_READ_MAX);
  const lineStart = from + text.slice(from, offset).lastIndexOf('\n') + 1;
  if (lineStart === from && from > 0) return undefined;
  const before = /^[^'"#]*?(?:: +|- +|\[ *)(?=\*)/.exec(text.slice(lineStart, offset + 1));
  return before === null ? undefined : lineStart + before[0].length;
}

/** Keeps only the first error at each position, because later errors there are consequences of the first. */
function errorsOf(
  file: string,
  text: string,
  errors: readonly YAMLError[],
  positionAt: (offset: number) => Position,
): DefinitionFault[] {
  const byOffset = new Map<number, string>();
  for (const error of errors) {
    if (byOffset.size === ERRORS_SHOWN) break;
    const star = starBefore(text, error.pos[0]);
    const offset = star ?? error.pos[0];
    if (!byOffset.has(offset)) byOffset.set(offset, star === undefined ? sentenceOf(error) : STARRED);
  }
  return [...byOffset].map(([offset, message]) => ({ file, ...positionAt(offset), field: '', message }));
}

function sentenceOf({ code, message }: YAMLError): string {
  const remedy = REMEDIES[code];
  return SENTENCES[code]?.(message) ?? (remedy === undefined ? message.trim() : `${message.trim()}; ${remedy}`);
}

/**
 * Converts the document to nodes with positions. Throws FileFaultsError for aliases and unsupported keys or scalars.
 */
export function toSourceNode(yaml: YamlText): SourceNode {
  return convert(yaml, yaml.document.contents, '');
}

function convert(yaml: YamlText, node: unknown, path: string): SourceNode {
  const at = yaml.positionAt((node as YamlNode | null)?.range?.[0] ?? 0);
  if (node === null || node === undefined) return { kind: 'scalar', value: null, at };
  if (isSeq(node) && PLAIN_TAGS.has(node.tag)) {
    return { kind: 'list', items: node.items.map((item, i) => convert(yaml, item, `${path}[${i}]`)), at };
  }
  if (isMap(node) && PLAIN_TAGS.has(node.tag)) {
    return { kind: 'map', entries: node.items.map(({ key, value }) => convertEntry(yaml, key, value, path)), at };
  }
  const refused = (message: string): FileFaultsError =>
    new FileFaultsError([{ file: yaml.file, ...at, field: path, message }]);
  if (isScalar(node)) {
    const { value, source = '' } = node;
    if (typeof value === 'number') {
      const problem = validateNumber(value, source);
      if (problem !== undefined) throw refused(mayHoldSecret(path) ? NO_EXACT_NUMBER : problem);
      if (source !== String(value)) return { kind: 'scalar', value, at, written: source };
    }
    if (value === null || typeof value === 'boolean' || typeof value === 'number' || typeof value === 'string') {
      return { kind: 'scalar', value, at };
    }
  }
  throw refused(`${isAlias(node) ? 'an alias' : 'a value of this type'} cannot be used here; write it out`);
}

/** Returns an error message if the parsed number may differ from what the author meant. */
function validateNumber(value: number, source: string): string | undefined {
  if (/^[-+]?0\d/.test(source)) {
    return `${source} would become ${value}; put it in quotes, or write ${value} (octal is written as 0o17)`;
  }
  if (/^[-+]?[\d.]+(e[-+]?\d+)?$/i.test(source)) return findLostDigits(source);
  // Only hexadecimal and octal are left. `.inf` and `.nan` are validated by the field that uses them.
  if (!Number.isFinite(value) || Number.isSafeInteger(value) || !Number.isInteger(value)) return undefined;
  return `${source} is larger than the largest safe integer (2^53); put it in quotes`;
}

function convertEntry(yaml: YamlText, key: unknown, value: unknown, path: string): SourceEntry {
  const keyAt = yaml.positionAt((key as YamlNode | null)?.range?.[0] ?? 0);
  if (!isScalar(key) || typeof key.value !== 'string') {
    throw new FileFaultsError([
      { file: yaml.file, ...keyAt, field: path, message: 'a key must be a string; quote it' },
    ]);
  }
  if (key.value === '<<' && key.type === 'PLAIN') {
    throw new FileFaultsError([
      { file: yaml.file, ...keyAt, field: path, message: 'merge keys (<<) are not supported; write the fields out' },
    ]);
  }
  const inside = path === '' ? key.value : `${path}.${key.value}`;
  // A key without a value has no value node, so use the key's position.
  const converted: SourceNode =
    value === null ? { kind: 'scalar', value: null, at: keyAt } : convert(yaml, value, inside);
  return { key: key.value, keyAt, value: converted };
}
