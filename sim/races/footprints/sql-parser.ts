// PostgreSQL's own parser. The package's entry point starts it asynchronously, and a run is synchronous, so this module
// calls its WebAssembly build directly.
import { Buffer } from 'node:buffer';
import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import type { Node, ParseResult } from 'libpg-query';
import { required } from '../../../runtime/assert.js';

/** The exports of the WebAssembly build. A string or a result is passed as its address in `HEAPU8`. */
interface Wasm {
  readonly HEAPU8: Uint8Array;
  getValue(pointer: number, type: 'i32'): number;
  UTF8ToString(pointer: number): string;
  _malloc(bytes: number): number;
  _free(pointer: number): void;
  _wasm_parse_query_raw(textPointer: number): number;
  _wasm_free_parse_result(result: number): void;
  _wasm_parse_plpgsql(textPointer: number): number;
  _wasm_free_string(result: number): void;
}

declare const WebAssembly: { Module: new (bytes: Uint8Array) => object };

const SQL_LENGTH_MAX = 1_000_000;
/** The total length of the texts whose trees are kept. */
const CACHED_LENGTH_MAX = 2_000_000;
/** The offset of the field `error` in a `PgQueryParseResult`. */
const ERROR_OFFSET = 8;

const trees = new Map<string, unknown>();
let cachedLength = 0;
let instance: Wasm | undefined;

/** Returns the statements of a text, or undefined if it is invalid or too large. */
export function parseSql(sql: string): readonly Node[] | undefined {
  return parsed(`sql ${sql}`, sql, (wasm, textPointer) => {
    const result = wasm._wasm_parse_query_raw(textPointer);
    const json = wasm.getValue(result + ERROR_OFFSET, 'i32') ? '{}' : wasm.UTF8ToString(wasm.getValue(result, 'i32'));
    wasm._wasm_free_parse_result(result);
    return (JSON.parse(json) as ParseResult).stmts?.map(({ stmt }) => required(stmt, 'a parsed statement'));
  });
}

/** Takes a `CREATE FUNCTION` or `DO` statement. */
export function parsePlpgsql(definition: string): object | undefined {
  return parsed(`plpgsql ${definition}`, definition, (wasm, textPointer) => {
    const result = wasm._wasm_parse_plpgsql(textPointer);
    const json = wasm.UTF8ToString(result);
    wasm._wasm_free_string(result);
    return json.startsWith('{') ? (JSON.parse(json) as object) : undefined;
  });
}

/** Calls `visit` for each field of a tree, and descends into it unless that returns true. */
export function walk(tree: unknown, visit: (name: string, value: unknown) => boolean | void): void {
  if (typeof tree !== 'object' || tree === null) return;
  for (const [name, value] of Object.entries(tree)) if (visit(name, value) !== true) walk(value, visit);
}

/** The parts of a qualified name. */
export function namesOf(nodes: readonly Node[] = []): string[] {
  return nodes.map((node) => ('String' in node ? (node.String.sval ?? '') : '*'));
}

/** Copies the text into the parser's memory, and calls `parse` with its address. The trees are cached under `key`. */
function parsed<Tree>(key: string, text: string, parse: (wasm: Wasm, textPointer: number) => Tree): Tree | undefined {
  if (text.length > SQL_LENGTH_MAX) return undefined;
  if (trees.has(key)) return trees.get(key) as Tree | undefined;
  cachedLength += text.length;
  if (cachedLength > CACHED_LENGTH_MAX) {
    trees.clear();
    cachedLength = text.length;
  }
  const wasm = (instance ??= instantiate());
  const { exitCode } = process;
  try {
    const bytes = Buffer.from(`${text}\0`);
    const pointer = wasm._malloc(bytes.length);
    wasm.HEAPU8.set(bytes, pointer);
    trees.set(key, parse(wasm, pointer));
    wasm._free(pointer);
  } catch {
    // A deeply nested statement overflows the stack, which leaves the instance unusable and sets the process's exit code.
    instance = undefined;
    process.exitCode = exitCode;
    trees.set(key, undefined);
  }
  return trees.get(key) as Tree | undefined;
}

/** The build's loader adds the functions of `Wasm` to the options that it is given. */
function instantiate(): Wasm {
  const load = createRequire(import.meta.url);
  const compiledWasm = new WebAssembly.Module(readFileSync(load.resolve('libpg-query/wasm/libpg-query.wasm')));
  const wasm = { compiledWasm, print() {}, printErr() {} };
  (load('libpg-query/wasm/libpg-query.js') as (options: object) => unknown)(wasm);
  return wasm as unknown as Wasm;
}
