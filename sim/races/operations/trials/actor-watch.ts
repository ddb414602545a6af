// Notices which of a server's actors a trial changes. Orrery can neither restore nor compare their state.
import { hash } from 'node:crypto';
import { inspect } from 'node:util';
import { actorPathOf, localEdgeOf, nodeOf } from '../../../../runtime/actor/address.js';
import type { Envelope } from '../../../../runtime/actor/envelope.js';
import { firstOf, groupBy } from '../../../../runtime/collections/lists.js';
import { PROCESS_ACTOR } from '../../../process-nodes.js';
import type { NodePlan } from '../../../scenario.js';
import type { SteeredRun } from './steered-run.js';

const IN_FULL = { depth: null, maxArrayLength: null, maxStringLength: null, breakLength: Infinity };
/** Only a `RaftState` has all of these. */
const RAFT_FIELDS = ['votedFor', 'configurations', 'actorPath', 'wasRecovered'];

/** Starts to watch a server. The returned function lists the root actors that have changed since, such as `api/counter`. */
export function watchActors(run: SteeredRun, node: NodePlan): () => readonly string[] {
  const before = digestsOf(run, node);
  return () => {
    const after = digestsOf(run, node);
    return [...new Set([...before.keys(), ...after.keys()])]
      .filter((root) => before.get(root) !== after.get(root))
      .map((root) => `${node.hostName ?? node.id}/${root}`);
  };
}

/** For each root actor: a digest of what it and its children have in memory and in storage. */
function digestsOf(run: SteeredRun, node: NodePlan): ReadonlyMap<string, string> {
  const holdings = Object.entries(run.hostOf(node.id).actorNode?.holdings() ?? {});
  const digests = [...groupBy(holdings, ([path]) => firstOf(path.split('/')))]
    .filter(([root]) => root !== PROCESS_ACTOR)
    .map(([root, own]) => {
      const values = own.map(([path, held]) => [path, dataOf(held.values)]);
      return [root, hash('sha256', inspect(values, IN_FULL))] as const;
    });
  return new Map(digests);
}

/** A Raft member computes its machine's state from what it has stored. A query changes only its counters in memory. */
function dataOf(values: { readonly state?: unknown; readonly stored?: unknown }): unknown {
  const isRaftMember = RAFT_FIELDS.every((field) => field in Object(values.state));
  return isRaftMember ? values.stored : values;
}

/** Whether a process has sent this message to an actor, through a local client or `RunningNode.ask`. */
export function isFromProcess({ from }: Envelope): boolean {
  return nodeOf(from).endsWith(localEdgeOf('')) || actorPathOf(from).startsWith('$ask-');
}
