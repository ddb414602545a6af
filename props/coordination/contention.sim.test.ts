// Three simulated processes contend for a lock and a leadership under the standard faults.
import { fileURLToPath } from 'node:url';
import { describe, expect, it } from 'vitest';
import { createCalendar } from '../../runtime/node/calendar.js';
import { sized } from '../../test-support/long-run.fixture.js';
import { triedSeeds } from '../../sim/hunt/tried-seeds.fixture.js';
import { scenario } from '../../sim/define-scenario.js';
import type { PlannedFault } from '../../sim/faults/plan.js';
import { runInlineAsync } from '../../sim/process/microtasks.js';
import { nodeProcess } from '../../sim/process/node-process.js';
import type { Scenario } from '../../sim/scenario.js';
import { BACKENDS } from '../../protocols/node/coordinator/backends.fixture.js';

const MAIN = fileURLToPath(new URL('../../dist/props/coordination/contender.fixture.js', import.meta.url));
const NODES = ['n1', 'n2', 'n3'];
const FAULT_MS = 8_000;

/** Compares a field of each event that a process watches with the previous event of the same key. */
function watchedInOrder(field: string, mayFollow: (before: number, next: number) => boolean) {
  const latest = new Map<string, number>();
  return {
    watches: ['watched'],
    observe({ node, incarnation, observation: { key, [field]: next } }) {
      const before = latest.get(`${node} ${incarnation} ${key}`) ?? 0;
      latest.set(`${node} ${incarnation} ${key}`, next);
      return mayFollow(before, next) ? undefined : `${node} saw ${key} with ${field} ${next} after ${before}`;
    },
  };
}

const properties: Scenario['properties'] = {
  always: {
    oneHolderWithGrowingTokens: () => {
      const latest = new Map<unknown, { token: number; holder: unknown }>();
      return {
        watches: ['worked'],
        observe({ node, observation: { verb, token, holder } }) {
          const before = latest.get(verb) ?? { token: 0, holder };
          latest.set(verb, { token: Number(token), holder });
          if (holder === before.holder || Number(token) > before.token) return undefined;
          return `${node} worked under ${verb} with token ${token}, after another holder with token ${before.token}`;
        },
      };
    },
    guardsFenceFormerHolders: () => watchedInOrder('token', (before, next) => next >= before),
    watchesHaveNoGapOrDuplicate: () => watchedInOrder('version', (before, next) => next === before + 1),
  },
  sometimes: {
    everyNodeHadItsTurnAfterHealing: () => {
      const served = new Set<string>();
      return {
        watches: ['finished'],
        observe: ({ node, atUs, observation: { verb } }) =>
          atUs > FAULT_MS * 1000 && served.add(`${node} ${verb}`).size === 2 * NODES.length,
      };
    },
  },
};

/** Random partitions rarely hit a holder for longer than its TTL. */
function cutOffHolder(occurrence: number): PlannedFault {
  const at = { on: 'long-work-started', occurrence };
  return { name: 'cut-off', fault: 'partition', at, target: { kind: 'observer' }, forMs: 4500, params: {} };
}

function contention(backend: string): Scenario {
  return scenario({
    name: 'contention',
    programs: Object.fromEntries(
      NODES.map((NODE) => [NODE, () => [nodeProcess(MAIN, { env: { NODE, BACKEND: backend } })]]),
    ),
    setup: () => ({ nodes: NODES.map((id) => ({ id })) }),
    faults: { maxDiskLost: 0, scripted: (_setup, random) => [cutOffHolder(random.between(1, 2))] },
    faultMs: FAULT_MS,
    healMs: 60_000,
    endsWhen: 'everyNodeHadItsTurnAfterHealing',
    properties,
  });
}

describe.each(BACKENDS.filter(({ coordinator }) => coordinator.guarantees.exclusiveLeader))('$name', ({ name }) => {
  it.each(triedSeeds(sized(1, 30)))('passes seed %i', async (seed) => {
    const { violations, reached } = await runInlineAsync(contention(name), { seed }, { calendar: createCalendar() });
    expect(violations).toEqual([]);
    expect(reached['everyNodeHadItsTurnAfterHealing']).toBe(1);
  });
});
