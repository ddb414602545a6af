import { setTimeout as sleep } from 'node:timers/promises';
import { ControlError } from '../../../service/control/control-client.js';
import type { MemberChange } from '../../../service/membership/member-changes.js';
import type { NodeStatus } from '../../../service/status/node-status.js';
import { formatDuration, type Output } from '../../../terminal/output.js';
import { statusOf, type NodeClient } from '../../client/with-node.js';

const POLL_MS = 250;

/**
 * Waits until the node to add has connected, because it has usually just been started.
 * @throws ControlError after `waitMs`.
 */
export async function awaitNewcomer(
  client: NodeClient,
  output: Output,
  change: MemberChange,
  waitMs: number,
): Promise<void> {
  const untilMs = performance.now() + waitMs;
  const [{ add }, limit] = [change, formatDuration(waitMs)];
  let status = await statusOf(client);
  if (isWaitUseful(status, change)) output.note(`waiting up to ${limit} for ${add} to connect to ${status.node}`);
  while (isWaitUseful(status, change)) {
    if (performance.now() >= untilMs) {
      throw new ControlError(
        `${add} did not connect to ${status.node} within ${limit}, so it was not added. Check in the log of ${add} that it has started, and that every member lists it in "peers" (SIGHUP reloads them). Then repeat the command`,
        false,
      );
    }
    await sleep(POLL_MS);
    status = await statusOf(client);
  }
}

/** False too if the node would reject the change for another reason, which it should then give immediately. */
function isWaitUseful({ node, members, outage, connectedTo }: NodeStatus, { add, remove }: MemberChange): boolean {
  if (add === undefined || add === node || connectedTo.includes(add)) return false;
  if (members === undefined || outage !== undefined) return false;
  return remove === undefined || (remove !== add && members.includes(remove));
}
