import { expect, test } from 'vitest';
import { raftCoordinator } from '../../protocols/raft/coordinator/coordinator.js';
import { schedulerActors } from '../program.js';
import { NEWEST_VERSION } from '../model/cluster-versions.js';
import { SingleNode, withCoordinatorHandlers, withHandlers } from '../single-node.fixture.js';
import { KEYS } from '../store/keys.js';
import { put } from '../store/operations.js';

test.each(['planner', 'dispatcher', 'conductor'])('a %s that stops as a candidate withdraws its campaign', (name) => {
  const requests: unknown[] = [];
  // Another member leads, so every campaign waits.
  const coordinator = withCoordinatorHandlers(raftCoordinator, (handle, context, message) => {
    if (message.type !== 'campaign' && message.type !== 'resign') return handle(context);
    if (context.sender === `n1/${name}`) requests.push(message);
  });
  let isStopping = false;
  const actors = schedulerActors(raftCoordinator.guarantees, {}).map((actor) =>
    withHandlers(actor, (handle, context) =>
      isStopping && actor.name === name ? context.stop(context.self) : handle(context),
    ),
  );
  const node = new SingleNode(coordinator, ...actors);
  node.write([put(KEYS.clusterVersion, { version: NEWEST_VERSION })]);
  node.passMs(16_000, 100);
  expect(requests.at(-1)).toMatchObject({ type: 'campaign' });
  isStopping = true;
  node.node.tell(`n1/${name}`, { type: 'campaign-now' });
  node.passMs(10_000, 100);
  expect(requests.at(-1)).toEqual({ type: 'resign', election: `scheduler-${name}`, token: 0 });
});
