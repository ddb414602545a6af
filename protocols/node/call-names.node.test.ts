import { expect, it, onTestFinished } from 'vitest';
import { startNode } from '../../runtime/node/index.js';
import { temporaryFolder } from '../../tasks/open-schedulers.fixture.js';
import { coordinatorClient } from './coordinator/index.js';
import { raftClient, raftCoordinator, raftMember, stateMachine } from './raft/index.js';

const machine = stateMachine({ init: () => ({}), commands: { pay() {} }, queries: { total() {} } });

async function start(loseRequests) {
  const members = ['n1'];
  const node = await startNode({
    ...{
      node: 'n1',
      cluster: 'c',
      listen: { host: '127.0.0.1', port: 0 },
      peers: {},
      dataDirectory: temporaryFolder(),
    },
    actors: [
      raftMember(machine, { members }, 'bank'),
      ...raftCoordinator.memberActors('n1', { members, stores: [] }, null),
    ],
  });
  onTestFinished(() => node.stop());
  const ask = node.ask.bind(node);
  // Raft never replies to this message.
  if (loseRequests) node.ask = (_to, _message, options) => ask('bank', { type: 'group-exists' }, options);
  const [group, store] = [raftClient(node, machine, 'bank'), coordinatorClient(node)];
  const calls = {
    pay: (options) => group.pay(undefined, options),
    total: (options) => group.total(undefined, options),
    'removeMember(n2)': (options) => group.removeMember('n2', options),
    'get "k"': (options) => store.get('k', options),
    'list "k"': (options) => store.list('k', options),
    'put "k"': (options) => store.put('k', 1, options),
  };
  return { node, store, calls: Object.entries(calls) };
}

it("an error names the caller's call, and not the message that the client sent", async () => {
  const { node, store, calls } = await start(false);
  const signal = AbortSignal.abort();
  for (const [name, call] of calls) await expect(call({ signal })).rejects.toThrow(`${name} was aborted`);
  await expect(store.watch('k', { signal }).started).rejects.toThrow('the watch of "k" was aborted');
  await node.stop();
  for (const [name, call] of calls) await expect(call()).rejects.toThrow(`${name} was not sent`);
});

it('so does a timeout', async () => {
  for (const [name, call] of (await start(true)).calls) {
    const message = `${name} did not succeed within 20 ms: the last attempt got no reply`;
    await expect(call({ timeoutMs: 20 })).rejects.toMatchObject({ code: 'timeout', message });
  }
});
