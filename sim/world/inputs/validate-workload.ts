import type { ActorSpec, AnyActorDefinition } from '../../../runtime/actor/actor.js';
import { actorPathOf, nodeOf, type AnyAddress, type NodeId } from '../../../runtime/actor/address.js';
import { copyPlain } from '../../../runtime/schema/data.js';
import { nearest } from '../../../runtime/parsing/did-you-mean.js';
import type { Scenario } from '../../scenario.js';
import type { NodePlan, Setup, WorkItem } from '../../setup.js';

type Roots = ReadonlyMap<string, readonly AnyActorDefinition[]>;

/**
 * Finds the first workload item that no actor would accept, and returns `path: reason` or undefined. An item is invalid
 * if no node has the actor, or if the actor does not declare the message.
 *
 * An actor that exists only on other nodes is allowed, because a scenario may want to test sending to a missing actor.
 * Child actors cannot be checked in advance. A node whose program throws is not checked either, and fails when it
 * starts.
 */
export function validateWorkload({ nodes, workload }: Setup, scenario: Scenario): string | undefined {
  const plans = new Map(nodes.map((node) => [node.id, node]));
  const known = new Map<NodeId, Roots | undefined>();
  const rootsOf = (node: NodeId): Roots | undefined => {
    if (!known.has(node)) known.set(node, rootsByName(plans.get(node)!, scenario));
    return known.get(node);
  };
  for (const [index, item] of workload.entries()) {
    const node = nodeOf(item.to);
    const roots = rootsOf(node);
    if (roots === undefined) continue;
    const name = rootName(item.to);
    const isThere = item.to !== node && (roots.has(name) || roots.has(actorPathOf(item.to)));
    const fault = isThere ? validateMessage(item, roots) : undefined;
    if (fault !== undefined) return `workload[${index}]${fault}`;
    if (isThere || (item.to !== node && nodes.some(({ id }) => rootsOf(id)?.has(name) !== false))) continue;
    const names = [...roots.keys()];
    const has = names.length === 0 ? 'no actors' : names.join(', ');
    return `workload[${index}].to: ${item.to}: no such actor; ${node} has ${has}${suggest(name, names)}`;
  }
  return undefined;
}

function rootName(address: AnyAddress): string {
  return actorPathOf(address).split('/', 1)[0]!;
}

function validateMessage({ to, message }: WorkItem, roots: Roots): string | undefined {
  const definitions = roots.get(actorPathOf(to));
  if (definitions === undefined) return undefined;
  // A message is valid if any version of the program accepts it.
  const faults = definitions.map((definition) => definition.messages.check(message));
  if (faults.includes(undefined)) return undefined;
  const types = [...definitions[0]!.messages.types];
  return types.includes(message.type)
    ? `.message: invalid message for ${to}: ${faults[0]}`
    : `.message.type: ${to} does not accept ${JSON.stringify(message.type)}; it accepts ${types.join(', ')}${suggest(message.type, types)}`;
}

function suggest(given: string, known: readonly string[]): string {
  const meant = nearest(given, known);
  return meant === undefined ? '' : `; did you mean ${JSON.stringify(meant)}?`;
}

/** A node's root actors by name, across all versions of its program. Undefined if a program throws. */
function rootsByName({ id, program, params }: NodePlan, { programs, faults }: Scenario): Roots | undefined {
  const builds = faults === 'none' ? [] : (faults.builds?.[program] ?? []);
  const roots = new Map<string, AnyActorDefinition[]>();
  let specs: readonly ActorSpec[];
  try {
    specs = [program, ...builds].flatMap((name) => programs[name]?.(id, copyPlain(params)) ?? []);
  } catch {
    return undefined;
  }
  for (const { name, definition } of specs) roots.set(name, [...(roots.get(name) ?? []), definition]);
  return roots;
}
