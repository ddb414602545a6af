import { actor, combineMessages, messages, t, type Context, type MessageOf } from 'orrery';
import { Counter, counter } from './counter.js';

const Requests = messages('requests', { count: { id: t.string, n: t.int } });
const Client = combineMessages('client', Requests, Counter);
type ClientContext = Context<MessageOf<typeof Client>>;

/** Sends each request to the counter, and retries until it gets a reply. */
export const client = actor(Client, {
  init: ({ server }: { readonly server: string }) => ({ server, totals: new Map<string, number>() }),
  on: {
    count: (context, state, { id, n }) => ask(context, state.server, id, n),
    added: (_context, state, { id, total }) => void state.totals.set(id, total),
  },
  signals: {
    // The request may have been counted already, so the retry uses the same id.
    askTimedOut: (context, state, { tag }) => {
      const { id, n } = tag as { id: string; n: number };
      context.observe({ type: 'asked-again', id });
      ask(context, state.server, id, n);
    },
  },
});

function ask(context: ClientContext, server: string, id: string, n: number): void {
  context.ask(counter.at(server, 'counter'), { type: 'add', id, n }, { timeoutMs: 100, tag: { id, n } });
}
