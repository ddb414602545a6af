import { t } from '../../../runtime/schema/schema.js';
import { pickOne } from '../draws.js';
import type { DrawContext, FaultEntry, FaultParams, PlanContext } from '../fault-entry.js';
import type { WorldControl } from '../world-control.js';
import { forNodes, milliseconds, numberOf, onNode, usOf, releaseNodes } from './template.js';
import { onServer } from './disk-template.js';

// Faults that bring a node back with an empty disk or a different program.

const diskLost = { costPerNode: 1, costClass: 'diskLost', mayHalt: true, inSwarm: false } as const;

const wipe: FaultEntry = {
  ...forNodes,
  ...diskLost,
  name: 'wipe',
  describes:
    'the node crashes and restarts with the same id and an empty disk. Its incarnation number (its count of starts) goes back to 1',
  parameters: {},
  begin: (control, { nodes }, _params, name) => takeDisks(control, nodes, name, false),
  end: releaseNodes,
  // Only `server` nodes are targeted, because `store` and `client` nodes have no replicas to recover from.
  draw: (random, context) => onServer(random, context, {}),
};

const replace: FaultEntry = {
  ...wipe,
  name: 'replace',
  describes:
    'a new machine replaces the node. It has an empty disk, and a higher incarnation number than the old machine ever had',
  begin: (control, { nodes }, _params, name) => takeDisks(control, nodes, name, true),
};

function takeDisks(control: WorldControl, nodes: readonly number[], name: string, isRenewed: boolean): void {
  for (const node of nodes) {
    control.crash(node, name, 'power');
    control.wipeDisk(node, isRenewed);
  }
}

const replaced = t.optional({
  ...t.string,
  describes: 'the program to replace; nodes running other programs are unaffected (default: any)',
});

const switchProgram: FaultEntry = {
  ...forNodes,
  name: 'switch-program',
  describes:
    "the node stops for `downMs`, and then restarts on its old disk with another of the scenario's programs. When the fault ends, it restarts with its original program",
  parameters: { program: t.string, from: replaced, downMs: milliseconds },
  costPerNode: 1,
  findFault: validateProgram,
  begin() {},
  proceed(control, { nodes }, params, name, cursor) {
    for (const node of nodes) {
      if (cursor === 1) control.release(node, name);
      else if (isReplaced(control, node, params)) giveProgram(control, node, name, String(params['program']));
    }
    return cursor === 1 ? undefined : { cursor: 1, afterUs: usOf(params, 'downMs') };
  },
  end(control, { nodes }, params, name) {
    for (const node of nodes) {
      if (isReplaced(control, node, params)) giveProgram(control, node, name, undefined);
      control.release(node, name);
    }
  },
  draw(random, context) {
    const downMs = pickOne(random, [1, 200, 2_000]);
    const drawn = onNode(
      random,
      { ...context, nodes: context.nodes.filter(({ program }) => hasBuilds(context, program)) },
      {},
    );
    if (drawn?.target.kind !== 'node') return undefined;
    const { node } = drawn.target;
    const { program } = context.nodes.find(({ id }) => id === node)!;
    // The fault may later be given an event as its trigger. It then hits the node where the event happens. `from` stops
    // it from replacing an unrelated program on that node.
    return { ...drawn, params: { program: pickOne(random, context.builds![program]!), from: program, downMs } };
  },
};

const rollingUpgrade: FaultEntry = {
  ...forNodes,
  name: 'rolling-upgrade',
  describes:
    'switches the servers to another program, one at a time and within the fault budget. If `from` is set, it switches all nodes that run that program instead. Each node is down for `downMs`, and the next follows after `everyMs`. When the fault ends, the upgrade stops but is not rolled back',
  parameters: {
    program: t.string,
    from: replaced,
    downMs: milliseconds,
    everyMs: milliseconds,
  },
  findFault: validateProgram,
  begin() {},
  proceed(control, { nodes }, params, name, reached) {
    const line = params['from'] === undefined ? nodes.filter((node) => control.isServer(node)) : nodes;
    let cursor = reached;
    while (cursor % 2 === 0 && cursor >> 1 < line.length && !isReplaced(control, line[cursor >> 1]!, params))
      cursor += 2;
    const node = line[cursor >> 1];
    if (node === undefined) return undefined;
    if (cursor % 2 === 1) {
      control.release(node, name);
      return { cursor: cursor + 1, afterUs: usOf(params, 'everyMs') };
    }
    // Like an operator, wait until the cluster can tolerate another node going down.
    if (!control.mayTakeDown(node)) return { cursor, afterUs: Math.max(numberOf(params, 'everyMs'), 1) * 1000 };
    giveProgram(control, node, name, String(params['program']));
    return { cursor: cursor + 1, afterUs: usOf(params, 'downMs') };
  },
  end: releaseNodes,
  draw(random, context) {
    const all = [...new Set(context.nodes.map(({ program }) => program))].filter((name) => hasBuilds(context, name));
    const params = { downMs: pickOne(random, [1, 200, 2_000]), everyMs: pickOne(random, [10, 500, 3_000]) };
    if (all.length === 0) return undefined;
    const from = pickOne(random, all);
    const program = pickOne(random, context.builds![from]!);
    return { target: { kind: 'all' }, forMs: context.faultMs, params: { ...params, program, from } };
  },
};

/**
 * Whether the fault applies to this node. It also applies to a node that already runs the new program, which is then
 * just restarted.
 */
function isReplaced(control: WorldControl, node: number, { program, from }: FaultParams): boolean {
  return from === undefined || [from, program].includes(control.programOf(node));
}

/** Stops the process without a power loss, so completed writes survive. */
function giveProgram(control: WorldControl, node: number, by: string, program: string | undefined): void {
  control.crash(node, by, 'process');
  control.setProgram(node, program);
}

function hasBuilds({ builds }: DrawContext, program: string): boolean {
  return builds !== undefined && Object.hasOwn(builds, program) && builds[program]!.length > 0;
}

function validateProgram(params: FaultParams, { programs }: PlanContext): string | undefined {
  if (programs === undefined) return undefined;
  for (const name of ['program', 'from']) {
    const program = params[name];
    if (program === undefined || programs.includes(String(program))) continue;
    return `${name}: the scenario has no program ${JSON.stringify(program)}; it has ${programs.join(', ')}`;
  }
  return undefined;
}

export const replacementFaults: readonly FaultEntry[] = [wipe, replace, switchProgram, rollingUpgrade];
