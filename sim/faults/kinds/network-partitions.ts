import type { NodeId } from '../../../runtime/actor/address.js';
import type { Random } from '../../../runtime/ports.js';
import type { LinkEffect } from '../../network/link-rule.js';
import { drawCut, drawCutMs, drawLinks, pickOne, shuffled } from '../draws.js';
import type { DrawContext, DrawnFault, FaultEntry, FaultParams, LinkEnds } from '../fault-entry.js';
import type { FaultTarget } from '../plan.js';
import type { DirectedLinks } from '../world-control.js';
import { linkFault } from './network-template.js';
import { numberOf, share } from './template.js';

const cut = (): LinkEffect => ({ kind: 'cut' });

const partition: FaultEntry = {
  ...linkFault('partition', 'no message passes between the two sides, in either direction', {}, cut),
  bothWays: true,
  isCommon: true,
  draw: (random, context) => onCut(random, context, drawCut(random, context)),
};

const partitionOneWay: FaultEntry = {
  ...linkFault(
    'partition-one-way',
    'no message passes from one side to the other; the opposite direction works',
    {},
    cut,
  ),
  shape: ({ from, to }) => [{ from, to }],
  draw: (random, context) => onCut(random, context, turned(random, drawCut(random, context))),
};

const partitionPartial: FaultEntry = {
  ...linkFault(
    'partition-partial',
    'a fraction of the node pairs cannot communicate, although both nodes may still reach a third',
    { ppm: share },
    (params) => ({ kind: 'cut-pairs', ppm: numberOf(params, 'ppm') }),
  ),
  bothWays: true,
  draw: (random, context) =>
    onCut(random, context, pairsOfServers(random, context) ?? drawLinks(random, context), {
      ppm: pickOne(random, [150_000, 350_000, 600_000]),
    }),
};

const partitionBridge: FaultEntry = {
  ...linkFault(
    'partition-bridge',
    'two halves cannot communicate, but a bridge node reaches both. The bridge is the target node or, if the target lists the two halves, any node that is in neither',
    {},
    cut,
  ),
  bothWays: true,
  shape: bridge,
  draw(random, context) {
    const servers = serversOf(context);
    const target = servers.length < 3 ? undefined : ({ kind: 'node', node: pickOne(random, servers) } as const);
    return onCut(random, context, halvesOfServers(random, context) ?? target);
  },
};

const partitionRing: FaultEntry = {
  ...linkFault(
    'partition-ring',
    'the servers form a ring in the given order, and each receives messages only from its nearest neighbours. Each server therefore sees a different majority',
    {},
    cut,
  ),
  shape: majorityRing,
  draw(random, context) {
    const ring = shuffled(random, serversOf(context));
    return onCut(random, context, ring.length < 3 ? undefined : { kind: 'links', from: ring, to: ring });
  },
};

export const partitionFaults: readonly FaultEntry[] = [
  partition,
  partitionOneWay,
  partitionPartial,
  partitionBridge,
  partitionRing,
];

function onCut(
  random: Random,
  context: DrawContext,
  target: FaultTarget | undefined,
  params: FaultParams = {},
): DrawnFault | undefined {
  const forMs = drawCutMs(random, context);
  return target === undefined ? undefined : { target, forMs, params };
}

/**
 * Returns a target that covers only the links between servers, or undefined. A target is returned half of the time, and
 * only if `cutsSpareClients` is set.
 */
function pairsOfServers(random: Random, context: DrawContext): FaultTarget | undefined {
  if (context.cutsSpareClients !== true || random.between(0, 1) === 0) return undefined;
  const servers = serversOf(context);
  return { kind: 'links', from: servers, to: servers };
}

/**
 * Returns a target that splits the servers into two halves, or undefined. One server is left out as the bridge. A
 * target is returned half of the time, and only if `cutsSpareClients` is set.
 */
function halvesOfServers(random: Random, context: DrawContext): FaultTarget | undefined {
  if (context.cutsSpareClients !== true || random.between(0, 1) === 0) return undefined;
  const [, ...rest] = shuffled(random, serversOf(context));
  const middle = Math.ceil(rest.length / 2);
  return rest.length < 2 ? undefined : { kind: 'links', from: rest.slice(0, middle), to: rest.slice(middle) };
}

function turned(random: Random, target: FaultTarget | undefined): FaultTarget | undefined {
  if (target?.kind !== 'links' || random.between(0, 1) === 0) return target;
  return { kind: 'links', from: target.to, to: target.from };
}

function serversOf({ nodes }: DrawContext): readonly NodeId[] {
  return nodes.filter(({ role }) => role === 'server').map(({ id }) => id);
}

/**
 * Returns the links to cut so that two halves of the cluster can only communicate with the bridge node, not with each
 * other. If the target does not list the halves, the servers are split evenly, and so are the other nodes.
 */
function bridge({ kind, from, to, isServer }: LinkEnds): readonly DirectedLinks[] {
  const node = kind === 'all' ? from.find(isServer) : from[0];
  const rest = to.filter((index) => index !== node);
  const dealt = [rest.filter(isServer), rest.filter((index) => !isServer(index))];
  const half = (parity: number): readonly number[] =>
    dealt.flatMap((group) => group.filter((_, place) => place % 2 === parity));
  const halves = kind === 'links' ? [from, to] : [half(0), half(1)];
  return [
    { from: halves[0]!, to: halves[1]! },
    { from: halves[1]!, to: halves[0]! },
  ];
}

/**
 * Returns the links to cut so that each server hears from a different majority. The servers form a ring, and each
 * receives only from its nearest neighbours. With five servers, n3 receives from n2 and n4, which makes a majority
 * together with n3 itself.
 */
function majorityRing({ from, to, isServer }: LinkEnds): readonly DirectedLinks[] {
  const ring = [...new Set([...from, ...to])].filter(isServer);
  const size = ring.length;
  const majority = Math.floor(size / 2) + 1;
  const before = Math.floor((majority - 1) / 2);
  const hears = (receiver: number, sender: number): boolean =>
    (sender - receiver + before + size) % size < majority || sender === receiver;
  return ring.map((sender, place) => ({
    from: [sender],
    to: ring.filter((_, receiver) => !hears(receiver, place)),
  }));
}
