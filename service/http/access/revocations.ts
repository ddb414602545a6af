import type { IncomingHttpHeaders } from 'node:http';
import type { Readable } from 'node:stream';
import { isDeepStrictEqual } from 'node:util';
import { clearInterval, setInterval } from '../../../runtime/node/real-time.js';
import type { Caller } from '../../client/roles.js';
import type { Reply } from '../route.js';

/** A revoked token keeps its access for at most this long. */
export const RECHECK_MS = 1_000;

interface OpenStream {
  readonly headers: IncomingHttpHeaders;
  readonly caller: Caller;
  revoke(): void;
}

/** Ends open streams whose token has been revoked, has expired, or now has another role or namespace. */
export class Revocations {
  readonly #streams = new Set<OpenStream>();
  #timer: NodeJS.Timeout | undefined;

  constructor(private readonly identify: (headers: IncomingHttpHeaders) => Caller | Reply) {}

  watch(
    stream: Readable,
    headers: IncomingHttpHeaders,
    caller: Caller,
    revoke = (): void => void stream.destroy(),
  ): void {
    const open: OpenStream = { headers, caller, revoke };
    this.#streams.add(open);
    this.#timer ??= setInterval(() => this.#check(), RECHECK_MS).unref();
    stream.once('close', () => {
      if (!this.#streams.delete(open) || this.#streams.size > 0) return;
      clearInterval(this.#timer);
      this.#timer = undefined;
    });
  }

  #check(): void {
    // Thousands of streams may share a token, and each lookup checks the token file.
    const callers = new Map<string | undefined, Caller | Reply>();
    for (const open of this.#streams) {
      const { authorization } = open.headers;
      if (!callers.has(authorization)) callers.set(authorization, this.identify(open.headers));
      if (!isDeepStrictEqual(callers.get(authorization), open.caller)) open.revoke();
    }
  }
}
