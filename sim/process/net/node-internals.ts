// The parts of Node's `net` module that libuv normally talks to. The conformance tests check them on each Node version.
import type { Socket } from 'node:net';
import hostProcess from 'node:process';
import { getSystemErrorMap } from 'node:util';
import { getOrInsert } from '../../../runtime/collections/lists.js';

export type WriteCallback = (error?: Error) => void;

export type NodeSocket = Socket & {
  _handle: object | null;
  _peername: object | null;
  _pendingData: unknown;
  connecting: boolean;
  resetAndClosing: boolean;
};

/** The prototypes of libuv's TCP and pipe handles. `node --permission` hides them. */
export const nativeHandlePrototypes: readonly object[] = ['TCP', 'Pipe'].flatMap((name) => {
  const { binding } = hostProcess as unknown as { binding(this: void, name: string): Record<string, () => void> };
  return hostProcess.permission === undefined ? [binding(`${name.toLowerCase()}_wrap`)[name]!.prototype as object] : [];
});

const symbols = new Map<string, symbol>();

/** Returns one of Node's internal symbols, which must be an own key of the object. */
export function internalSymbol(object: object, description: string): symbol {
  return getOrInsert(symbols, description, () => {
    const symbol = Object.getOwnPropertySymbols(object).find((each) => each.description === description);
    if (symbol === undefined)
      throw new Error(`sockets cannot be simulated on this version of Node, which lacks ${description}; use 20 to 24`);
    return symbol;
  });
}

export function internalField<T>(object: object, description: string): T {
  return Reflect.get(object, internalSymbol(object, description)) as T;
}

let errorNumbers: ReadonlyMap<string, number> | undefined;

/** The negative number with which libuv reports an error such as `ECONNRESET`. */
export function errno(code: string): number {
  errorNumbers ??= new Map([...getSystemErrorMap()].map(([number, [name]]) => [name, number]));
  return errorNumbers.get(code)!;
}

export function systemError(code: string, syscall: string): Error {
  return Object.assign(new Error(`${syscall} ${code}`), { errno: errno(code), code, syscall });
}
