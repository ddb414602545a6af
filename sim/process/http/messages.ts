import http from 'node:http';
import type { Process } from '../process.js';
import { defineClass, type Class } from './classes.js';

type Headers = Record<string, unknown> | unknown[] | null | undefined;

interface Outgoing {
  sendDate: boolean;
  _storeHeader(firstLine: string, headers: Headers): void;
}

const real = http as unknown as Record<'IncomingMessage' | 'OutgoingMessage' | 'ServerResponse', Class>;
const storeHeader = (real.OutgoingMessage.prototype as Outgoing)._storeHeader;
/** The key under which a message keeps the headers from `setHeader`, as `{ lowerCaseName: [name, value] }`. */
const STORED_HEADERS = Object.getOwnPropertySymbols(new http.OutgoingMessage()).find(
  ({ description }) => description === 'kOutHeaders',
)!;

/** The message classes of one process. They run Node's own code, except for the `Date` header. */
export class Messages {
  readonly IncomingMessage = defineClass('IncomingMessage', real.IncomingMessage, asDictionary(real.IncomingMessage));
  readonly OutgoingMessage: Class;
  readonly ServerResponse: Class;

  constructor(process: Process) {
    this.OutgoingMessage = defineClass('OutgoingMessage', real.OutgoingMessage, real.OutgoingMessage, {
      // Node would read the real clock, and start a real timer that clears its cached date.
      _storeHeader(this: Outgoing, firstLine: string, headers: Headers): void {
        const pairs = this.sendDate ? pairsOf(headers, Reflect.get(this, STORED_HEADERS)) : undefined;
        if (pairs?.some(([name]) => String(name).toLowerCase() === 'date') === false)
          pairs.push(['Date', new Date(process.wallUs() / 1000).toUTCString()]);
        storeHeader.call(this, firstLine, pairs ?? headers);
      },
    });
    const { ServerResponse } = real;
    const initialize = asDictionary(ServerResponse);
    this.ServerResponse = defineClass('ServerResponse', this.OutgoingMessage, initialize, ServerResponse.prototype);
  }
}

const [FIRST, SECOND] = [Symbol('first'), Symbol('second')];

/**
 * Wraps a constructor, so that V8 stores the instance's properties in a hash table. Frameworks change the prototype of
 * each request and response. In V8's default layout, every property that is added after that creates a hidden class
 * which no other object shares, so every access misses the inline caches.
 */
function asDictionary(initialize: Class): (this: Record<symbol, unknown>, ...args: unknown[]) => void {
  return function (...args) {
    // Deleting any property but the last one changes the layout.
    this[FIRST] = this[SECOND] = undefined;
    delete this[FIRST];
    delete this[SECOND];
    initialize.apply(this, args);
  };
}

/** Lists headers as `[name, value]`. Returns undefined for a malformed list, which Node then rejects. */
function pairsOf(headers: Headers, stored: unknown): unknown[][] | undefined {
  if (headers === undefined || headers === null) return [];
  if (!Array.isArray(headers))
    return headers === stored ? (Object.values(headers) as unknown[][]) : Object.entries(headers);
  if (Array.isArray(headers[0])) return [...(headers as unknown[][])];
  if (headers.length % 2 !== 0) return undefined;
  return Array.from({ length: headers.length / 2 }, (_, i) => headers.slice(2 * i, 2 * i + 2));
}
