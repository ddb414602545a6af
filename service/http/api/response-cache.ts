import { clearTimeout, setTimeout } from '../../../runtime/node/real-time.js';
import type { Reply, Route } from '../route.js';

/** Responses are cached briefly, because every open dashboard polls every few seconds. */
const CACHE_MS = 1_000;
const MAX_CACHED = 200;
const MAX_CACHED_LENGTH = 8_000_000;

/** Caches a route's responses, so that identical requests reach the node at most once per second. */
export function cached<R extends Route>(route: R): R {
  const shared = new Map<string, Promise<Reply>>();
  let totalLength = 0;
  return {
    ...route,
    respond(asked) {
      const key = JSON.stringify([asked.named, String(asked.query), asked.caller.role]);
      const known = shared.get(key);
      if (known !== undefined) return known;
      const reply = Promise.resolve(route.respond(asked));
      if (shared.size >= MAX_CACHED) return reply;
      shared.set(key, reply);
      let length = 0;
      const forget = (): void => {
        if (shared.get(key) === reply && shared.delete(key)) totalLength -= length;
      };
      const timer = setTimeout(forget, CACHE_MS).unref();
      reply.then(({ body }) => {
        if (shared.get(key) !== reply) return;
        totalLength += length = body.length;
        if (totalLength <= MAX_CACHED_LENGTH) return;
        clearTimeout(timer);
        forget();
      }, forget);
      return reply;
    },
  };
}
