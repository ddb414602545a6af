import { expect, it } from 'vitest';
import { processScenario, simulate, writeProject, type Simulated } from '../../process/simulate.fixture.js';
import type { Scenario } from '../../scenario.js';

/** The leader of an election numbers tickets. It checks its signal before each write, which does not replace fencing. */
const SERVER = `
import { hostname } from 'node:os';
import { setTimeout as sleep } from 'node:timers/promises';
import { coordinatorClient } from 'orrery/coordinator';
import { replicatedLeaseCoordinator as lease } from 'orrery/lease-replicated';
import { startNode } from 'orrery/node';
import { raftClient, raftMember, stateMachine } from 'orrery/raft';
const id = hostname(), members = ['n1', 'n2', 'n3'], cluster = { members, stores: members };
const tickets = stateMachine({
  init: () => ({ token: 0 }),
  commands: {
    issue(state, token, { observe }) {
      observe({ type: 'issued', isStale: token < state.token });
      state.token = Math.max(state.token, token);
    },
  },
});
const peers = Object.fromEntries(members.map((host) => [host, { host, port: 7100 }]));
const node = await startNode({
  node: id, cluster: 'c', listen: peers[id], peers, allowPlaintext: true, dataDirectory: 'data', event() {},
  actors: [raftMember(tickets, { members }, 'tickets'), ...lease.storeActors(id, cluster, null), ...lease.memberActors(id, cluster, null)],
});
const client = raftClient(node, tickets, 'tickets');
async function work({ token, signal }) {
  for (let n = 0; n < 8 && !signal.aborted; n++) await client.issue(token).then(() => sleep(300), () => {});
}
for (;;) await coordinatorClient(node).lead('issuer', work, { ttlMs: 1000 }).catch(() => sleep(100));`;

const service: Scenario = {
  ...processScenario(writeProject({ 'main.mjs': SERVER }), { n1: 'main.mjs', n2: 'main.mjs', n3: 'main.mjs' }),
  faults: {},
  faultMs: 8000,
  healMs: 500,
  properties: {
    always: {
      fenced: () => ({
        watches: ['issued'],
        observe: ({ observation }) => (observation['isStale'] === true ? 'a deposed leader has written' : undefined),
      }),
    },
  },
};

it('stops the holder of a lease just before it writes, until another node has taken over', async () => {
  let failed: Simulated | undefined;
  for (let seed = 1; seed <= 20 && failed === undefined; seed++) {
    const run = await simulate(service, { seed }, { narrate: false, keepTrace: false });
    if (run.violation !== undefined) failed = run;
  }
  expect(failed?.violation).toBe('fenced: a deposed leader has written');
  const { seed, plan, fingerprint } = failed!.result;
  expect(plan.faults).toContainEqual(
    expect.objectContaining({ at: expect.objectContaining({ on: 'actor:write', subject: 'tickets (issue)' }) }),
  );
  expect((await simulate(service, { seed, plan })).result.fingerprint).toBe(fingerprint);
});
