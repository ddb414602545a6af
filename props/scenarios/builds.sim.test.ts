import { sized } from '../../test-support/long-run.fixture.js';
import { actor, type Program } from '../../runtime/actor/actor.js';
import type { PlainObject } from '../../runtime/schema/data.js';
import { messages, t } from '../../runtime/schema/schema.js';
import type { Lookout, PlannedFault, Scenario, Setup } from '../../sim/index.js';
import { simulate } from '../../testing/vitest.js';
import { raftScenario } from './raft.js';
import { schedulerRaftScenario } from './scheduler/basic.js';

// Runs two builds in one cluster. Members are upgraded and downgraded, one at a time or in a rolling upgrade, while
// other faults are injected. The new build has different parameters and one extra actor, for which the old build has no
// code or storage.

const census = messages('census', { tick: {}, here: { counted: t.int } });

const EVERY_MS = 100;
/** The faults to inject. The list is short, so that most seeds include an upgrade or downgrade. */
const FAULTS = Object.freeze([
  'switch-program',
  'rolling-upgrade',
  'crash',
  'pause',
  'slow-node',
  'partition',
  'drop',
  'duplicate',
  'clock-skew',
  'unsynced-lost',
  'slow-disk',
]);
const NODES = Object.freeze(['n1', 'n2', 'n3', 'n4', 'n5']);

/** Keeps a durable counter and broadcasts it. Nodes on the old build do not have this actor. */
const counter = actor(census, {
  init: () => ({ counted: 0, heard: 0 }),
  recover: ({ cells }) => ({ counted: Number(cells.get('counted') ?? 0), heard: 0 }),
  start(context, { counted }) {
    context.observe({ type: 'next-build-started', counted });
    context.setTimer('tick', EVERY_MS, { type: 'tick' });
  },
  on: {
    tick(context, state) {
      context.setTimer('tick', EVERY_MS, { type: 'tick' });
      context.storage.put('counted', ++state.counted);
      for (const node of NODES) {
        if (node !== context.node) context.send(`${node}/census`, { type: 'here', counted: state.counted });
      }
    },
    here(context, state) {
      if (state.heard++ === 0) context.observe({ type: 'next-builds-met' });
    },
  },
});

/**
 * A `sometimes` property for clusters with mixed builds. A node on the new build must emit an observation of this type
 * while another node runs the old build.
 */
function inMixedCluster(type: string): () => Lookout {
  return () => {
    const isNext = new Map<string, boolean>();
    return {
      observe({ node, observation }) {
        if (observation.type === 'node-started') isNext.set(node, false);
        if (observation.type === 'next-build-started') isNext.set(node, true);
        return observation.type === type && isNext.get(node) === true && [...isNext.values()].includes(false);
      },
    };
  };
}

/** A `sometimes` property that detects a downgrade. A node starts the old build on a disk written by the new build. */
function wentBack(): Lookout {
  const ranNext = new Set<string>();
  const isNext = new Map<string, boolean>();
  return {
    observe({ node, observation: { type } }) {
      if (type === 'node-started') isNext.set(node, false);
      if (type === 'next-build-started') {
        isNext.set(node, true);
        ranNext.add(node);
      }
      return type === 'raft-appended' && ranNext.has(node) && isNext.get(node) === false;
    },
  };
}

/** Random faults can miss a downgrade for several seeds. So one member runs the new build for a while in every run. */
function upgradeAndDowngrade({ nodes }: Setup): PlannedFault {
  return {
    name: 'upgrade-and-downgrade',
    fault: 'switch-program',
    at: { ms: 1_000 },
    target: { kind: 'node', node: nodes.find(({ program }) => program === 'member')!.id },
    forMs: 2_000,
    params: { program: 'member-next', from: 'member', downMs: 200 },
  };
}

/** Adds a second build of the members to a scenario. `change` derives the new build's parameters from the old ones. */
function withNextBuild(scenario: Scenario, change: (params: PlainObject) => PlainObject): Scenario {
  const member = scenario.programs['member']!;
  const next: Program = (node, params) => [
    ...member(node, params === null ? null : change(params as PlainObject)),
    { name: 'census', definition: counter, params: null },
  ];
  const swarm = scenario.faults === 'none' ? {} : scenario.faults;
  return {
    ...scenario,
    name: `${scenario.name}-builds`,
    programs: { ...scenario.programs, 'member-next': next },
    faults: {
      ...swarm,
      faults: FAULTS,
      scripted: (setup, random) => [...(swarm.scripted?.(setup, random) ?? []), upgradeAndDowngrade(setup)],
      builds: { member: ['member-next'] },
      reactTo: [...(swarm.reactTo ?? []), 'next-build-started'],
    },
    properties: {
      ...scenario.properties,
      sometimes: {
        'next-build-leads-old': inMixedCluster('raft-became-leader'),
        'next-build-follows-old': inMixedCluster('raft-appended'),
        'next-builds-meet': inMixedCluster('next-builds-met'),
        'old-build-returns': () => wentBack(),
      },
    },
    sometimesAfterSeeds: 1,
  };
}

const withOtherSettings = (params: PlainObject): PlainObject => ({
  ...params,
  preVote: params['preVote'] !== true,
  maxEntriesPerAppend: params['maxEntriesPerAppend'] === 1 ? 64 : 1,
  maxAppendsInFlight: params['maxAppendsInFlight'] === 1 ? 8 : 1,
});

simulate('raft keeps its guarantees in a cluster with two builds', withNextBuild(raftScenario, withOtherSettings), {
  seeds: sized(8, 40),
});

simulate(
  'the scheduler on raft keeps its guarantees in a cluster with two builds',
  withNextBuild(schedulerRaftScenario, withOtherSettings),
  {
    seeds: sized(2, 8),
  },
);
