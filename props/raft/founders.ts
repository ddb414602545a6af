import { isQuorum } from '../../protocols/raft/configuration/configuration.js';
import { RAFT_ACTOR, type RaftState } from '../../protocols/raft/index.js';
import type { ObservedRecord } from '../../runtime/actor/observation.js';
import type { EndOfRun, Observer, Properties } from '../../sim/index.js';
import { withExemptions } from '../exemptions.js';

/**
 * Excuses the `eventually` properties if a founder broke permanently before the group had formed. A member votes only
 * after a majority of its peers has recognised its disk, so a healthy majority of the founders is not enough at first.
 */
export function onceFoundersHaveMet(properties: Properties): Properties {
  const eventually = Object.entries(properties.eventually ?? {}).map(([name, property]): [string, typeof property] => [
    name,
    (setup, shared) => {
      const monitor = property(setup, shared);
      const recognised = shared.the(RecognisedMembers);
      return withExemptions((excuses) => ({
        ...monitor,
        end(end) {
          const violation = monitor.end?.(end);
          return excuses('founders never met', violation !== undefined && awaitsBrokenFounder(end, recognised))
            ? undefined
            : violation;
        },
      }));
    },
  ]);
  return { ...properties, eventually: Object.fromEntries(eventually) };
}

/** The members that could ever vote. A member's final state does not show this if a bug has made it forget. */
class RecognisedMembers implements Observer {
  readonly watches = ['raft-disk-known'];
  readonly nodes = new Set<string>();

  observe({ node }: ObservedRecord): void {
    this.nodes.add(node);
  }
}

/** Whether the healthy members have all recognised each other, and still too few of them can vote. */
function awaitsBrokenFounder(end: EndOfRun, recognised: RecognisedMembers): boolean {
  const healthy = end.core.flatMap((node) => (end.state(node, RAFT_ACTOR) as RaftState | undefined) ?? []);
  const [first] = healthy;
  if (first === undefined) return false;
  const needsBrokenPeer = ({ self, identity, parameters }: RaftState): boolean => {
    const peers = healthy.filter((peer) => peer.self !== self);
    const hasMetAll = peers.every((peer) => identity.knownBy.has(peer.self));
    return (
      !identity.isKnown && !recognised.nodes.has(self) && hasMetAll && 2 * peers.length <= parameters.members.length - 1
    );
  };
  const mayVote = healthy.filter((state) => !needsBrokenPeer(state)).map(({ self }) => self);
  return !isQuorum(first.configuration, (node) => mayVote.includes(node));
}
