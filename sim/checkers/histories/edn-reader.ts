// EDN is the Clojure notation in which Jepsen writes histories. A *form* is one value, such as `:ok` or `{:f :read}`.
// The `depth` parameters count the nesting, so that a deeply nested input gives a syntax error and not a stack
// overflow.
import type { Plain } from '../../../runtime/schema/data.js';
import { CLOSERS, endOfForm, endOfSpace, endOfUnreadable, endOfWord } from './edn-extent.js';
import { keyText, NEAREST_PLAIN, type EdnMeaning } from './edn-meaning.js';
import { HistoryError } from './history-error.js';

const DEPTH_MAX = 64;
const UNICODE_ESCAPE_LENGTH = 'u0061'.length;
const NUMBER = /^[-+]?\d+(\.\d*)?([eE][-+]?\d+)?[NM]?$/;
const RATIO = /^[-+]?\d+\/0*[1-9]\d*$/;
const ESCAPES: Readonly<Record<string, string>> = { n: '\n', t: '\t', r: '\r', b: '\b', f: '\f', '"': '"', '\\': '\\' };
const CHARACTERS: Readonly<Record<string, string>> = {
  newline: '\n',
  space: ' ',
  tab: '\t',
  return: '\r',
  backspace: '\b',
  formfeed: '\f',
};

/** Parses EDN into plain data, one form at a time. `meaning` decides how each kind of form is represented. */
export class EdnReader {
  private position = 0;
  /** How many newlines precede `position`, as of the last call of `currentLine`. */
  private counted = { position: 0, newlines: 0 };

  constructor(
    private readonly text: string,
    private readonly file: string,
    private readonly firstLine = 1,
    private readonly meaning: EdnMeaning = NEAREST_PLAIN,
  ) {}

  /** Continues the count of the last call, so that numbering every event of a file takes one pass. */
  currentLine(): number {
    // `readAt` can move the position back, and the count then starts again.
    let { position, newlines } = this.counted.position <= this.position ? this.counted : { position: 0, newlines: 0 };
    for (; position < this.position; position++) if (this.text[position] === '\n') newlines++;
    this.counted = { position, newlines };
    return this.firstLine + newlines;
  }

  /** Skips to the start of the next form. Returns false if `closer` or the end of the input comes first. */
  hasNext(closer?: string, depth = 0): boolean {
    this.skipSpace(depth);
    const next = this.text[this.position];
    if (next === undefined && closer !== undefined)
      throw this.syntaxError(`unexpected end of file; expected ${closer}`);
    return next !== undefined && next !== closer;
  }

  peek(): string {
    return this.text[this.position] ?? '';
  }

  /** Consumes an opening or closing bracket, so that the caller can read a collection item by item. */
  take(bracket: string): void {
    if (this.text[this.position] !== bracket) throw this.syntaxError(`expected ${bracket}`);
    this.position++;
  }

  /** Skips any tags and metadata before a form, as in `#jepsen.history.Op{…}`. */
  skipTags(): void {
    for (;;) {
      this.skipSpace(0);
      if (this.peek() === '^') {
        this.position++;
        this.skip();
      } else if (/^#[a-zA-Z]/.test(this.text.slice(this.position, this.position + 2))) this.word();
      else return;
    }
  }

  /** Skips the next form without parsing it. Returns its position, which can be passed to `readAt`. */
  skip(): number {
    this.skipSpace(0);
    const start = this.position;
    const end = endOfForm(this.text, start);
    if (end === undefined) {
      // The form is malformed. Parse it, so that the parser throws an error that says what is wrong.
      this.read();
      throw this.syntaxError('expected a value');
    }
    this.position = end;
    return start;
  }

  /** Parses a form that was skipped earlier, without changing the current position. */
  readAt(position: number): Plain {
    const current = this.position;
    this.position = position;
    const value = this.read();
    this.position = current;
    return value;
  }

  rest(): string {
    return this.text.slice(this.position);
  }

  /**
   * Parses the next form.
   * @throws HistoryError with the line number.
   */
  read(depth = 0): Plain {
    if (depth > DEPTH_MAX) throw this.syntaxError(`values are nested more than ${DEPTH_MAX} levels deep`);
    if (!this.hasNext(undefined, depth)) throw this.syntaxError('unexpected end of file; expected a value');
    const character = this.peek();
    if (character === '"') return this.meaning.string(this.string());
    if (character === '[' || character === '(') return this.sequence(depth);
    if (character === '{') return this.map(depth);
    if (character === '#') return this.dispatched(depth);
    if (character === '^') return this.withoutMetadata(depth);
    if (character === '\\') return this.meaning.character(this.character());
    if (')]}'.includes(character)) throw this.syntaxError(`unexpected ${character}`);
    return this.atom();
  }

  /** Skips whitespace, comments and forms that `#_` discards. */
  private skipSpace(depth: number): void {
    for (;;) {
      this.position = endOfSpace(this.text, this.position);
      if (!this.text.startsWith('#_', this.position)) return;
      this.position += 2;
      this.read(depth + 1);
    }
  }

  private sequence(depth: number): readonly Plain[] {
    const opener = this.peek();
    const closer = CLOSERS[opener] ?? ']';
    this.take(opener);
    const items: Plain[] = [];
    while (this.hasNext(closer)) items.push(this.read(depth + 1));
    this.take(closer);
    return items;
  }

  /** @param namespace The namespace of the map's keys, as in `#:person{:name "…"}`. */
  private map(depth: number, namespace?: string): Plain {
    this.take('{');
    const entries: [Plain, Plain][] = [];
    while (this.hasNext('}')) {
      const key = namespace === undefined ? this.read(depth + 1) : this.keyWithin(namespace, depth);
      if (!this.hasNext('}')) throw this.syntaxError(`the map has no value for the key ${keyText(key)}`);
      entries.push([key, this.read(depth + 1)]);
    }
    this.take('}');
    return this.meaning.map(entries);
  }

  /** Reads a key of a namespaced map. `:name` gets the namespace, `:other/name` keeps its own, and `:_/name` has none. */
  private keyWithin(namespace: string, depth: number): Plain {
    if (this.peek() !== ':') return this.read(depth + 1);
    const name = this.word().slice(1);
    if (name.startsWith('_/')) return this.meaning.keyword(name.slice(2));
    return this.meaning.keyword(name.includes('/') ? name : `${namespace}/${name}`);
  }

  /** Parses a form that starts with `#`: a set, a regex, `##Inf`, `#<object>`, a namespaced map or a tagged value. */
  private dispatched(depth: number): Plain {
    const start = this.position++;
    const next = this.peek();
    if (next === '{') return this.meaning.set(this.sequence(depth));
    if (next === '"') return this.meaning.string(this.string());
    if (next === '#') return this.symbolicNumber();
    if (next === '<') {
      this.position = endOfUnreadable(this.text, start);
      return this.meaning.string(this.text.slice(start, this.position));
    }
    const tag = this.word();
    if (tag.startsWith(':') && this.peek() === '{') return this.map(depth, tag.replace(/^:+/, ''));
    this.skipSpace(depth + 1);
    if (this.peek() === '"') return this.meaning.taggedText(tag, this.string());
    return this.meaning.tagged(tag, this.read(depth + 1));
  }

  /** `##Inf` and `##NaN` become strings, because plain data has no such numbers. */
  private symbolicNumber(): Plain {
    this.position++;
    return this.meaning.symbol(`##${this.word()}`);
  }

  /** Parses `^metadata form`, and returns only the form. */
  private withoutMetadata(depth: number): Plain {
    this.position++;
    this.read(depth + 1);
    return this.read(depth + 1);
  }

  private string(): string {
    const start = ++this.position;
    let text = '';
    let from = start;
    for (;;) {
      const character = this.text[this.position];
      if (character === undefined) throw this.syntaxError('unterminated string; expected a closing "');
      if (character === '"') break;
      if (character !== '\\') {
        this.position++;
        continue;
      }
      text += this.text.slice(from, this.position) + this.escaped();
      from = this.position;
    }
    text += this.text.slice(from, this.position);
    this.position++;
    return text;
  }

  /** Consumes the backslash escape at the current position, and returns its character. */
  private escaped(): string {
    const kind = this.text[this.position + 1] ?? '';
    const unicode = unicodeEscapeOf(this.text.slice(this.position + 1, this.position + 1 + UNICODE_ESCAPE_LENGTH));
    if (unicode !== undefined) {
      this.position += 1 + UNICODE_ESCAPE_LENGTH;
      return unicode;
    }
    this.position += 2;
    return ESCAPES[kind] ?? kind;
  }

  /** Parses a character literal: `\a`, `\newline`, `\u0061` or the octal `\o141`. */
  private character(): string {
    // The first character counts even if it would end a word, as in `\(`. At the end of the input, it is a space (32).
    const first = String.fromCodePoint(this.text.codePointAt(this.position + 1) ?? 32);
    this.position += 1 + first.length;
    const name = first + (/\w/.test(first) ? this.word() : '');
    if (/^o[0-7]{1,3}$/.test(name)) return String.fromCharCode(parseInt(name.slice(1), 8));
    return unicodeEscapeOf(name) ?? CHARACTERS[name] ?? name;
  }

  private word(): string {
    const start = this.position;
    this.position = endOfWord(this.text, start);
    return this.text.slice(start, this.position);
  }

  private atom(): Plain {
    const word = this.word();
    if (word === '') throw this.syntaxError(`unexpected ${JSON.stringify(this.peek())}`);
    if (word === 'nil') return null;
    if (word === 'true' || word === 'false') return word === 'true';
    if (word.startsWith(':')) return this.meaning.keyword(word.slice(1));
    if (NUMBER.test(word)) return this.meaning.number(word);
    return RATIO.test(word) ? this.meaning.ratio(word) : this.meaning.symbol(word);
  }

  private syntaxError(message: string): HistoryError {
    return new HistoryError(this.file, this.currentLine(), message);
  }
}

/** Decodes an escape such as `u0061`. Returns undefined for any other string. */
function unicodeEscapeOf(text: string): string | undefined {
  return /^u[0-9a-fA-F]{4}$/.test(text) ? String.fromCharCode(parseInt(text.slice(1), 16)) : undefined;
}
