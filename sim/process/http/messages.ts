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
  readonly IncomingMessage = defineClass('IncomingMessage', real.IncomingMessage, real.IncomingMessage);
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
    this.ServerResponse = defineClass('ServerResponse', this.OutgoingMessage, ServerResponse, ServerResponse.prototype);
  }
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
