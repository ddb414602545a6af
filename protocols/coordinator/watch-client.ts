import { nodeOf, type AnyAddress } from '../../runtime/actor/address.js';
import type { Context } from '../../runtime/actor/context.js';

/**
 * Asks for `signals.terminated` when a client terminates, if the client is an actor on this node. The runtime cannot
 * watch any other client, such as one from `node.connect`, which must therefore unsubscribe itself.
 */
export function watchClient(context: Pick<Context<never>, 'node' | 'watch'>, client: AnyAddress): void {
  if (nodeOf(client) === context.node) context.watch(client);
}
