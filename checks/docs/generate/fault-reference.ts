// Generates docs/reference/faults.md from the fault registry, with an example plan entry for each kind of fault.
import { randomStream } from '../../../runtime/random.js';
import type { DrawContext, FaultEntry } from '../../../sim/faults/fault-entry.js';
import type { FaultPlan, PlannedFault } from '../../../sim/faults/plan.js';
import { faultFamilies, type FaultFamily } from '../../../sim/faults/registry.js';
import { findPlanFault } from '../../../sim/faults/validate-plan.js';
import type { Setup } from '../../../sim/scenario.js';

/** The cluster that the examples refer to: three servers and a client. */
export const exampleSetup: Setup = {
  nodes: [
    ...['s1', 's2', 's3'].map((id) => ({ id, program: 'server', params: null, role: 'server' as const })),
    { id: 'c1', program: 'client', params: null, role: 'client' },
  ],
  workload: [],
};
export const exampleContext: DrawContext = {
  nodes: exampleSetup.nodes,
  faultMs: 10_000,
  builds: { server: ['server-next'] },
  faultPoints: ['batch-is-half-done'],
};
export const examplePrograms: readonly string[] = ['server', 'client', 'server-next'];

const INTRODUCTION = `# Faults

<!-- Generated from sim/faults/registry.ts by \`npm run docs\`. Edit the entries there. -->

This page lists every fault that the simulator can inject. Each example is one entry of a [fault plan](../simulation/fault-plans.md).
To choose the faults for random runs, use the scenario's [fault options](../simulation/scenarios.md#fault-options).

| column | meaning |
|---|---|
| affects | Whether the fault applies to nodes or to the links between them. A link fault that targets a node affects all its links, in both directions. |
| counts towards limit | Whether each affected server counts towards the scenario's limit on unavailable servers (\`maxDown\`) or on lost disks (\`maxDiskLost\`). A fault that would exceed a limit is skipped. |
| duration | Most faults last for the \`forMs\` milliseconds given in the plan. Without \`forMs\`, they last until the simulator removes all faults for the final (healing) phase of the run. |
| on by default | Whether random runs use the fault by default. If not, list it in \`faults.faults\` or \`faults.alsoFaults\`. |
| node may stop itself | Whether an affected node is allowed to stop with a fatal error. Under other faults, a node that does so fails the run. |

Parameters named \`ppm\` are probabilities in parts per million, so 1000000 means always.
`;

/** Returns the reference page for all kinds of faults. Throws if the example generated for any kind is invalid. */
export function faultReference(families: readonly FaultFamily[] = faultFamilies): string {
  return [INTRODUCTION, ...families.map(describeFamily)].join('\n');
}

function describeFamily({ name, entries }: FaultFamily): string {
  const rows = entries.map((entry) => {
    const cells = [
      `[${entry.name}](#${entry.name})`,
      describeTarget(entry),
      describeCost(entry),
      describeDuration(entry),
      entry.inSwarm ? 'yes' : 'no',
    ];
    return `| ${[...cells, entry.mayHalt ? 'yes' : 'no'].join(' | ')} |`;
  });
  const head =
    '| fault | affects | counts towards limit | duration | on by default | node may stop itself |\n|---|---|---|---|---|---|';
  return [`## ${name}\n`, head, ...rows, '', ...entries.map(describeEntry)].join('\n');
}

function describeEntry(entry: FaultEntry): string {
  const parameters = Object.entries(entry.parameters).map(
    ([name, type]) =>
      `- \`${name}\`${type.optional ? ' (optional)' : ''}: ${type.describes.replace(/, if present$/, '')}`,
  );
  const described = entry.describes.charAt(0).toUpperCase() + entry.describes.slice(1);
  return [
    `### ${entry.name}\n`,
    `${`${described}. ${describeEnd(entry)}`.trimEnd()}\n`,
    ...(parameters.length === 0 ? [] : [`${parameters.join('\n')}\n`]),
    '```json',
    exampleOf(entry),
    '```\n',
  ].join('\n');
}

function exampleOf(entry: FaultEntry): string {
  const planned = examplePlan(entry).faults[0]!;
  const fields = Object.entries(planned).map(([name, value]) => `"${name}": ${spaced(value)}`);
  return `{ ${fields.join(', ')} }`;
}

function spaced(value: unknown): string {
  if (Array.isArray(value)) return `[${value.map(spaced).join(', ')}]`;
  if (typeof value !== 'object' || value === null) return JSON.stringify(value);
  const fields = Object.entries(value).map(([name, field]) => `"${name}": ${spaced(field)}`);
  return fields.length === 0 ? '{}' : `{ ${fields.join(', ')} }`;
}

export function examplePlan(entry: FaultEntry): FaultPlan {
  const drawnFault = entry.draw(randomStream(`example/${entry.name}`), exampleContext);
  if (drawnFault === undefined) {
    throw new Error(`${entry.name} generated no example. Add a suitable target to exampleContext.`);
  }
  const { target, params } = drawnFault;
  const planned: PlannedFault = {
    name: `${entry.name}-1`,
    fault: entry.name,
    at: { ms: 2_000 },
    target,
    ...(entry.lasts ? { forMs: 1_500 } : {}),
    params,
  };
  const plan: FaultPlan = { faults: [planned] };
  const error = findPlanFault(plan, exampleSetup, { programs: examplePrograms });
  if (error !== undefined) throw new Error(`${entry.name} generated an invalid example: ${error}`);
  return plan;
}

function describeTarget({ concerns, bothWays, shape }: FaultEntry): string {
  if (concerns === 'nodes') return 'nodes';
  if (bothWays) return 'links, in both directions';
  return shape === undefined ? 'the links in `target`' : 'links chosen from `target`';
}

function describeCost({ costPerNode, costClass }: FaultEntry): string {
  if (costPerNode === 0) return 'no';
  return costClass === 'diskLost' ? '`maxDown` and `maxDiskLost`' : '`maxDown`';
}

function describeDuration({ lasts: isLasting, proceed }: FaultEntry): string {
  if (!isLasting) return 'instant';
  return proceed === undefined ? 'set by `forMs`' : 'several stages, limited by `forMs`';
}

function describeEnd(entry: FaultEntry): string {
  const { describes, lasts: isLasting, concerns, costPerNode, costClass, mayHalt } = entry;
  if (!isLasting || describes.includes('the fault ends')) return '';
  if (concerns === 'links') return 'When the fault ends, the links return to normal.';
  if (costClass === 'diskLost') return 'When the fault ends, the node is up, but lost data is not restored.';
  if (mayHalt) return 'If this makes the node halt, the simulator restarts it when the fault phase is over.';
  return costPerNode > 0 ? 'When the fault ends, the node runs again.' : '';
}
