import { findLostDigits } from '../../runtime/parsing/decimal.js';
import { LIMITS } from '../model/limits.js';
import type { DefinitionFault, Position, SourceEntry, SourceNode } from './source.js';

export type JsonRead =
  | { readonly ok: true; readonly node: SourceNode }
  | { readonly ok: false; readonly fault: DefinitionFault };

/** The measured memory of a node. */
const SCALAR_BYTES = 120;
const CONTAINER_BYTES = 280;

/**
 * Parses JSON (RFC 8259) into nodes with source positions, or returns the first syntax error.
 * @param countBytes Called with the memory that each node needs. It may throw to stop the parser.
 */
export function readJson(file: string, text: string, countBytes?: (bytes: number) => void): JsonRead {
  try {
    return { ok: true, node: new JsonReader(text, countBytes).document() };
  } catch (error) {
    if (!(error instanceof JsonSyntaxError)) throw error;
    const { at, field, message } = error;
    return { ok: false, fault: { file, ...at, field, message } };
  }
}

class JsonSyntaxError extends Error {
  constructor(
    readonly at: Position,
    readonly field: string,
    message: string,
  ) {
    super(message);
  }
}

const NUMBER = /^-?(?:0|[1-9]\d*)(?:\.\d+)?(?:[eE][+-]?\d+)?$/;
const WORD = /^[^\s,:[\]{}"]+/;
const WORDS: ReadonlyMap<string, null | boolean> = new Map([
  ['null', null],
  ['true', true],
  ['false', false],
]);
/** Common mistakes, in lower case, and the JSON literal that was probably meant. */
const MISTAKEN: ReadonlyMap<string, string> = new Map([
  ['none', 'null'],
  ['nil', 'null'],
  ['undefined', 'null'],
  ['yes', 'true'],
  ['no', 'false'],
]);

class JsonReader {
  #offset = 0;
  #line = 1;
  #lineStart = 0;

  constructor(
    private readonly text: string,
    private readonly countBytes?: (bytes: number) => void,
  ) {}

  document(): SourceNode {
    this.#skipSpace();
    if (this.#peek() === '') this.#fail('', 'the file is empty; write one JSON value, such as { "version": 1, ... }');
    const node = this.#value('', LIMITS.jsonDepth);
    this.#skipSpace();
    if (this.#peek() !== '') {
      this.#fail('', `found ${this.#found()} after the end of the document; remove it, or check for an extra bracket`);
    }
    return node;
  }

  #value(path: string, depthLeft: number): SourceNode {
    if (depthLeft === 0) this.#fail(path, `is nested more than ${LIMITS.jsonDepth} levels deep; flatten it`);
    const at = this.#here();
    const next = this.#peek();
    this.countBytes?.(next === '{' || next === '[' ? CONTAINER_BYTES : SCALAR_BYTES);
    if (next === '{') return { kind: 'map', entries: this.#entries(path, depthLeft - 1), at };
    if (next === '[') return { kind: 'list', items: this.#items(path, depthLeft - 1), at };
    if (next === '"') return { kind: 'scalar', value: this.#string(path), at };
    return { kind: 'scalar', value: this.#numberOrWord(path), at };
  }

  #entries(path: string, depthLeft: number): SourceEntry[] {
    const entries: SourceEntry[] = [];
    const names = new Set<string>();
    this.#open();
    while (this.#peek() !== '}') {
      const keyAt = this.#here();
      if (this.#peek() !== '"') this.#fail(path, `expected a field name in double quotes, found ${this.#found()}`);
      this.countBytes?.(SCALAR_BYTES);
      const key = this.#string(path);
      const inside = path === '' ? key : `${path}.${key}`;
      if (names.has(key)) throw new JsonSyntaxError(keyAt, inside, 'is given twice; remove one');
      names.add(key);
      this.#skipSpace();
      if (this.#peek() !== ':') this.#fail(inside, `expected ":" after the field name, found ${this.#found()}`);
      this.#open();
      entries.push({ key, keyAt, value: this.#value(inside, depthLeft) });
      this.#next(path, '}', 'a field');
    }
    this.#offset += 1;
    return entries;
  }

  #items(path: string, depthLeft: number): SourceNode[] {
    const items: SourceNode[] = [];
    this.#open();
    while (this.#peek() !== ']') {
      items.push(this.#value(`${path}[${items.length}]`, depthLeft));
      this.#next(path, ']', 'an item');
    }
    this.#offset += 1;
    return items;
  }

  #next(path: string, close: string, what: string): void {
    this.#skipSpace();
    if (this.#peek() === close) return;
    if (this.#peek() !== ',') this.#fail(path, `expected "," or "${close}" after ${what}, found ${this.#found()}`);
    const comma = this.#here();
    this.#open();
    if (this.#peek() === close) throw new JsonSyntaxError(comma, path, `trailing comma before "${close}"; remove it`);
  }

  #open(): void {
    this.#offset += 1;
    this.#skipSpace();
  }

  #string(path: string): string {
    const start = this.#offset;
    for (let end = start + 1; ; end++) {
      const char = this.text[end];
      if (char === undefined || char === '\n' || char === '\r') {
        this.#fail(path, 'unterminated string; add the closing quote, and write a line break as \\n');
      }
      if (char === '\\') end += 1;
      if (char !== '"') continue;
      this.#offset = end + 1;
      return this.#unescaped(path, start, end + 1);
    }
  }

  #unescaped(path: string, start: number, end: number): string {
    try {
      return JSON.parse(this.text.slice(start, end)) as string;
    } catch {
      this.#offset = start;
      return this.#fail(path, 'invalid escape or control character in string; write \\\\, \\t or \\u0000');
    }
  }

  #numberOrWord(path: string): number | null | boolean {
    const word = this.#word();
    if (word === undefined) return this.#fail(path, `expected a value, found ${this.#found()}`);
    const known = WORDS.get(word);
    const isNumber = NUMBER.test(word);
    if (known === undefined && !isNumber) this.#fail(path, `${this.#found()} is not a JSON value; ${remedyFor(word)}`);
    const lost = isNumber ? findLostDigits(word) : undefined;
    if (lost !== undefined) this.#fail(path, lost);
    this.#offset += word.length;
    return known === undefined ? Number(word) : known;
  }

  #skipSpace(): void {
    for (; this.#offset < this.text.length; this.#offset++) {
      const char = this.text[this.#offset];
      if (char === '\n') {
        this.#line += 1;
        this.#lineStart = this.#offset + 1;
      } else if (char !== ' ' && char !== '\t' && char !== '\r') {
        return;
      }
    }
  }

  #peek(): string {
    return this.text[this.#offset] ?? '';
  }

  /** The characters from here up to the next whitespace or punctuation. */
  #word(): string | undefined {
    return WORD.exec(this.text.slice(this.#offset))?.[0];
  }

  #found(): string {
    const word = this.#word() ?? this.#peek();
    if (word === '') return 'the end of the file';
    if (word === '"') return 'a string';
    return word.length > 40 ? `${JSON.stringify(word.slice(0, 37))}...` : JSON.stringify(word);
  }

  #here(): Position {
    return { line: this.#line, column: this.#offset - this.#lineStart + 1 };
  }

  #fail(path: string, message: string): never {
    throw new JsonSyntaxError(this.#here(), path, message);
  }
}

function remedyFor(word: string): string {
  if (word.startsWith('//') || word.startsWith('/*') || word.startsWith('#')) {
    return 'JSON does not allow comments, so remove it or use YAML';
  }
  const meant = MISTAKEN.get(word.toLowerCase()) ?? word.toLowerCase();
  if (WORDS.has(meant)) return `write ${meant}`;
  if (/^[-+.]?\d/.test(word)) return 'write a number such as 5, -1 or 0.5, or put it in double quotes';
  return 'put strings in double quotes';
}
