import type { RunningNode } from '../../runtime/node/index.js';
import { SchedulerClient } from '../../service/client/scheduler-client.js';
import { startConfiguredNode } from '../../service/node/configured-node.js';
import type { Backend, BackendOwner } from '../backend/backend.js';
import { randomSubmissionIds } from '../requests.js';
import { defaultConfigOf } from './default-config.js';
import { EmbeddedBackend } from './embedded-backend.js';
import type { SchedulerHost } from './host.js';

const REAL_MACHINE: SchedulerHost = Object.freeze<SchedulerHost>({
  // The setting `http` also opens the control socket.
  startNode: (config, options) =>
    startConfiguredNode(config, { ...options, ...(config.http && { isControlled: true }) }),
  connect: (node: RunningNode) => Object.assign(new SchedulerClient(node), { nextSubmissionId: randomSubmissionIds() }),
});

/** Starts a node with a real clock, disk and network. */
export async function startOnRealMachine(owner: BackendOwner): Promise<Backend> {
  // The usual settings need no validation library, which is slow to load.
  const config = defaultConfigOf(owner.settings);
  const readConfig = config ? () => config : (await import('./node-config.js')).configOf;
  return EmbeddedBackend.start(REAL_MACHINE, owner, readConfig);
}
