import { assert } from '../../runtime/assert.js';
import type { NodeId } from '../../runtime/actor/address.js';
import type { Random } from '../../runtime/ports.js';
import type { NodePlan } from '../setup.js';
import type { DrawContext } from './fault-entry.js';
import type { FaultTarget, PlannedFault } from './plan.js';

export function pickOne<const T>(random: Random, values: readonly T[]): T {
  assert(values.length > 0, 'there is nothing to pick from');
  return values[random.between(0, values.length - 1)]!;
}

export function shuffled(random: Random, ids: readonly NodeId[]): readonly NodeId[] {
  const order = [...ids];
  for (let last = order.length - 1; last > 0; last--) {
    const other = random.between(0, last);
    [order[last], order[other]] = [order[other]!, order[last]!];
  }
  return order;
}

const DURATION_SCALES_MS = Object.freeze([50, 200, 1_000, 5_000, 20_000]);

/**
 * Picks a fault's duration, with short and long time scales equally likely. The duration never exceeds the fault phase.
 */
export function drawDurationMs(random: Random, context: DrawContext): number {
  const scale = pickOne(random, DURATION_SCALES_MS);
  return Math.max(1, Math.min(random.between(Math.ceil(scale / 4), scale), context.faultMs));
}

/**
 * Picks the duration of a partition. It takes the longer of two random durations, because a partition that ends before
 * any timeout fires has little effect. Three times out of four the result is capped at a fifth of `faultMs`, so that
 * the cluster is not partitioned for the whole run.
 */
export function drawCutMs(random: Random, context: DrawContext): number {
  const drawnMs = Math.max(drawDurationMs(random, context), drawDurationMs(random, context));
  const mostMs = random.between(0, 3) === 0 ? context.faultMs : Math.ceil(context.faultMs / 5);
  return Math.min(drawnMs, mostMs);
}

/**
 * Only `server` and `store` nodes can crash. Clients are affected only by network faults, and `sink` nodes record side
 * effects for the checks, so they must not lose data.
 */
export function mayCrash({ role }: NodePlan): boolean {
  return role === 'server' || role === 'store';
}

export function drawCrashable(random: Random, context: DrawContext): NodeId | undefined {
  const nodes = context.nodes.filter(mayCrash);
  return nodes.length === 0 ? undefined : pickOne(random, nodes).id;
}

const CUT_SHAPES = Object.freeze(['one', 'any', 'servers', 'servers', 'both'] as const);

/**
 * Picks the two sides of a partition. There are four shapes. The first isolates one node. The second splits the nodes
 * at random. The third splits the servers and lets clients reach both sides. The fourth splits the servers and puts
 * some clients on each side. The last two matter because a deposed leader only reveals stale state if clients can still
 * reach it.
 */
export function drawCut(random: Random, context: DrawContext): FaultTarget | undefined {
  const nodes = context.nodes.filter(({ role }) => role !== 'sink');
  const isClient = ({ role }: NodePlan): boolean => role === 'client';
  const [clients, servers] = [nodes.filter(isClient), nodes.filter((node) => !isClient(node))];
  const shape = pickOne(random, CUT_SHAPES);
  if (nodes.length < 2) return undefined;
  if (shape === 'one') {
    const lonely = pickOne(random, nodes);
    return sidesOf(nodes, new Set([lonely.id]));
  }
  if (shape === 'any' || servers.length < 2) return sidesOf(nodes, drawSide(random, nodes));
  const fewer = drawSide(random, servers, Math.floor(servers.length / 2));
  if (shape === 'servers' || clients.length === 0) return sidesOf(servers, fewer);
  const guests = clients.length < 2 ? clients.map(({ id }) => id) : [...drawSide(random, clients)];
  return sidesOf(nodes, new Set([...fewer, ...guests]));
}

/** Picks a non-empty proper subset of at most `most` nodes. */
function drawSide(random: Random, nodes: readonly NodePlan[], most = nodes.length - 1): ReadonlySet<NodeId> {
  const left = nodes.map(({ id }) => id);
  const count = random.between(1, most);
  return new Set(Array.from({ length: count }, () => left.splice(random.between(0, left.length - 1), 1)[0]!));
}

function sidesOf(nodes: readonly NodePlan[], from: ReadonlySet<NodeId>): FaultTarget {
  const ids = nodes.map(({ id }) => id);
  return { kind: 'links', from: ids.filter((id) => from.has(id)), to: ids.filter((id) => !from.has(id)) };
}

/** Picks all links, the links of one node, or the links across a partition. */
export function drawLinks(random: Random, context: DrawContext): FaultTarget | undefined {
  if (context.nodes.length < 2) return undefined;
  switch (random.between(0, 2)) {
    case 0:
      return { kind: 'all' };
    case 1:
      return { kind: 'node', node: pickOne(random, context.nodes).id };
    default:
      return drawCut(random, context);
  }
}

/** A name such as `crash-2` that none of the faults has. */
export function freeName(kind: string, faults: readonly PlannedFault[]): string {
  const names = new Set(faults.map(({ name }) => name));
  let n = 1;
  while (names.has(`${kind}-${n}`)) n++;
  return `${kind}-${n}`;
}
