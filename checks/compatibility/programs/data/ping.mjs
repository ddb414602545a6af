// A client and a server that counts its requests. The server of `bad` counts a repeated request again.
import { actor, combineMessages, messages, t } from 'orrery';
import { scenario } from 'orrery/sim';

export const Ping = messages('ping', { ping: { id: t.string }, pong: { id: t.string, count: t.int } });
const server = (forgets) =>
  actor(Ping, {
    init: () => ({ seen: new Set(), count: 0 }),
    on: {
      ping(context, state, { id }) {
        if (forgets || !state.seen.has(id)) {
          state.seen.add(id);
          state.count++;
          context.observe({ type: 'counted', id });
        }
        context.save(state);
        context.reply({ type: 'pong', id, count: state.count });
      },
    },
  });
export const pinged = server(false);
export const client = actor(combineMessages('client', messages('orders', { go: { id: t.string } }), Ping), {
  init: () => ({ answered: new Set() }),
  on: {
    go: (context, _state, { id }) => void context.ask('s1/ping', { type: 'ping', id }, { timeoutMs: 50, tag: id }),
    pong: (_context, state, { id }) => void state.answered.add(id),
  },
  signals: {
    askTimedOut: (context, _state, { tag }) =>
      void context.ask('s1/ping', { type: 'ping', id: tag }, { timeoutMs: 50, tag }),
  },
});
const system = (name, definition) =>
  scenario({
    name,
    programs: {
      server: () => [{ name: 'ping', definition, params: null }],
      client: () => [{ name: 'client', definition: client, params: null }],
    },
    setup: () => ({
      nodes: [
        { id: 's1', program: 'server', params: null, role: 'server' },
        { id: 'c1', program: 'client', params: null, role: 'client' },
      ],
      workload: Array.from({ length: 10 }, (_, n) => ({
        atMs: 100 * (n + 1),
        to: 'c1/client',
        message: { type: 'go', id: `r${n}` },
      })),
    }),
    faultMs: 1_500,
    healMs: 1_500,
    faults: { maxDown: 1 },
    properties: {
      always: {
        countedOnce: () => {
          const counted = new Set();
          return {
            observe({ observation: { type, id } }) {
              if (type !== 'counted') return undefined;
              if (counted.has(id)) return `${id} was counted twice`;
              counted.add(id);
              return undefined;
            },
          };
        },
      },
      eventually: {
        allAnswered: ({ workload }) => ({
          end: (run) =>
            run.state('c1', 'client')?.answered.size === workload.length ? undefined : 'some are unanswered',
        }),
      },
      sometimes: { crashed: () => ({ end: ({ faults }) => (faults.crash ?? 0) > 0 }) },
    },
  });
export const good = system('ping', pinged);
export const bad = system('ping-bad', server(true));
