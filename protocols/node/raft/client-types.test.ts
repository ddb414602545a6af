import { expectTypeOf, it } from 'vitest';
import { machineState } from '../../../props/raft/index.js';
import { actor, messages, t } from '../../../runtime/index.js';
import { startNode, type NodeOptions, type RunningNode } from '../../../runtime/node/index.js';
import { raftClient, raftMember, stateMachine, type CommandContext } from './index.js';

interface Booking {
  seat: string;
  user: string;
}

const seats = stateMachine({
  version: 2,
  migrate: (old, from) => ({ owners: old.owners, holds: new Map(), count: from }),
  init: () => ({ owners: new Map<string, string>(), holds: new Map(), count: 0 }),
  commands: {
    book(state, booking: Booking, { notify }: CommandContext<Booking>) {
      state.owners.set(booking.seat, booking.user);
      notify(booking);
      return new Date(0);
    },
    reset: (state) => void state.owners.clear(),
    // @ts-expect-error The state has no such field.
    misspelt: (state) => state.onwers,
  },
  queries: { owner: (state, seat: string) => state.owners.get(seat), count: (state) => state.count },
});

async function useClient(node: RunningNode): Promise<void> {
  raftMember(seats, { members: ['n1'] });
  const group = raftClient(node, seats);
  expectTypeOf(await group.book({ seat: 'a1', user: 'ann' }, { requestId: 'r' })).toEqualTypeOf<Date>();
  expectTypeOf(await group.owner('a1')).toEqualTypeOf<string | undefined>();
  expectTypeOf(await group.count()).toEqualTypeOf<number>();
  await group.reset();
  for await (const notice of group.notices()) expectTypeOf(notice).toEqualTypeOf<Booking>();
  // @ts-expect-error A misspelt field.
  await group.book({ seat: 'a1', usr: 'ann' });
  // @ts-expect-error A misspelt command.
  await group.bok({ seat: 'a1', user: 'ann' });
  // @ts-expect-error A missing input.
  await group.owner();
  // @ts-expect-error A query has no request id.
  await group.owner('a1', { requestId: 'r' });
  // @ts-expect-error The result of `migrate` lacks a field.
  stateMachine({ migrate: () => ({ a: 1 }), init: () => ({ a: 1, b: 1 }), commands: {} });
  // @ts-expect-error This machine has no queries.
  await raftClient(node, stateMachine({ init: () => ({}), commands: {} })).owner();
}

async function useNode(options: NodeOptions): Promise<void> {
  const counter = actor(messages('counter', { add: { n: t.int } }), { init: () => null, on: {} });
  const node = await startNode({
    ...options,
    work: {
      mail: async (input: Booking, { signal }) => [input.seat, signal.aborted],
      status: async (url, { signal }) => (await fetch(url, { signal })).status,
    },
  });
  await startNode({
    ...options,
    work: (host) => ({ start: (id) => host.done(id, { ok: true, value: 1 }), cancel() {} }),
  });
  await node.ask(counter.at('n2', 'counter'), { type: 'add', n: 1 }, { timeoutMs: 500 });
  await node.ask('counter', { type: 'anything', n: 1 });
  // @ts-expect-error A misspelt field.
  await node.ask(counter.at('n2', 'counter'), { type: 'add', m: 1 });
}

it('infers the types of inputs, results and notices', () => {
  expectTypeOf(useClient).toBeFunction();
  expectTypeOf(useNode).toBeFunction();
  expectTypeOf<NonNullable<ReturnType<typeof machineState<typeof seats>>>['owners']>().toEqualTypeOf<
    Map<string, string>
  >();
});
