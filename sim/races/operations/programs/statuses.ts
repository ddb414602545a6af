// Runs inside the client's process. Notes the HTTP statuses that an operation receives, even if it returns only a body.
import { AsyncLocalStorage } from 'node:async_hooks';
import { subscribe } from 'node:diagnostics_channel';

type Event = { readonly request: { readonly path: string }; readonly response: { readonly statusCode: number } };

/** The last status that the running operation has received for each path. A retry or a poll replaces the earlier status. */
export const currentStatuses = new AsyncLocalStorage<Map<string, number>>();
/** A response arrives in the context of its connection, which another operation may have opened. */
const statusesByRequest = new WeakMap<object, Map<string, number> | undefined>();

for (const name of ['undici:request:create', 'http.client.request.created'])
  subscribe(name, (event) => statusesByRequest.set((event as Event).request, currentStatuses.getStore()));
for (const name of ['undici:request:headers', 'http.client.response.finish'])
  subscribe(name, (event) => {
    const { request, response } = event as Event;
    statusesByRequest.get(request)?.set(request.path.replace(/\?.*/s, ''), response.statusCode);
  });
