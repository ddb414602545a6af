// The scenario `product-capacity`. However an application tries to overfill the store, it stays bounded and all work
// ends.
import type { Program } from '../../../runtime/actor/actor.js';
import type { Observation } from '../../../runtime/actor/observation.js';
import { packageFile } from '../../../service/packaging/package-files.js';
import { builtInScenario } from '../../../sim/define-scenario.js';
import { nodeProcess } from '../../../sim/process/node-process.js';
import type { Monitor } from '../../../sim/properties/property.js';
import type { NodePlan, Scenario, Setup } from '../../../sim/scenario.js';
import { withExemptions } from '../../exemptions.js';
import { itemAt } from '../../required.js';
import { Dice } from '../application/dice.js';
import { CAPACITY_BYTES, VALUE_BYTES, WRITERS, type Plan } from './plan.js';

/** An upper bound on the size of one run, and on the results that one attempt has in flight. */
const RUN_BYTES = 3 * VALUE_BYTES;
/** The errors with which these writers' runs must end. All other runs must succeed. */
const EXPECTED_ERRORS: Readonly<Record<string, RegExp>> = {
  oversized: /can never fit/,
  compensations: /cancelled/i,
  sagas: /undo were compensated/,
};

/** The writers whose top-level runs return a large value. */
const LARGE_RESULTS: readonly string[] = ['results', 'workflows'];
const RESULT_DROPPED = /^ResultNotKept: .* the store needed the space$/;

function programOf(name: string): Program {
  const file = (): URL => packageFile(`dist/props/product/capacity/${name}.js`, 'this scenario');
  return (_node, params) => [nodeProcess(file(), { env: { PLAN: params as string } })];
}

export function setupOf(plan: Plan): Setup {
  const params = JSON.stringify(plan);
  const hosts = (plan.isRemote ? ['n1', 'worker'] : ['n1']).map((id): NodePlan => ({
    id,
    role: 'server',
    program: 'host',
    params,
  }));
  return { nodes: [...hosts, { id: 'user', role: 'client', program: 'user', params }], workload: [], storage: {} };
}

/** Checks each observation of one type. `violation` returns a message, or false or '' if all is well. */
function each(type: string, violation: (seen: Observation) => string | false): Monitor {
  return { watches: [type], observe: ({ observation }) => violation(observation) || undefined };
}

/**
 * The store may exceed its capacity only by what running work needs in order to finish. It accepts writes up to 1/16
 * over its capacity, and has a reserve of another 1/8. Beyond that, one run of each writer may borrow space, and each
 * slot may have results in flight.
 */
function storeIsBounded({ nodes }: Setup): Monitor {
  const { writers, slots } = JSON.parse(itemAt(nodes, 0).params as string) as Plan;
  const borrowedBytes = writers.reduce((sum, one) => sum + (one === 'oversized' ? CAPACITY_BYTES : RUN_BYTES), 0);
  const maxBytes = (1 + 1 / 16 + 1 / 8) * CAPACITY_BYTES + borrowedBytes + slots * RUN_BYTES;
  return each(
    'store-measured',
    ({ bytes }) =>
      Number(bytes) > maxBytes && `${writers.join(' and ')} took ${Number(bytes)} bytes, and the bound is ${maxBytes}`,
  );
}

/** Checks that no step runs twice before the first crash. Waiting for room in the store must not repeat a step. */
function resultsAreStored(): Monitor {
  const keys = new Set<unknown>();
  const hosts = new Set<string>();
  let hasCrashed = false;
  return {
    watches: ['effect', 'host-started'],
    observe({ node, observation: { type, key } }) {
      if (type === 'host-started') {
        hasCrashed ||= hosts.has(node);
        hosts.add(node);
      } else if (!hasCrashed) {
        if (keys.has(key)) return `the step ${key as string} ran twice`;
        keys.add(key);
      }
      return undefined;
    },
  };
}

/**
 * Checks how each run ends. The member has no archive, so it drops the large result of a finished run when it needs the
 * space. That may affect only a caller that was not yet waiting, or had to reconnect (docs/reference/retention.md).
 */
export function onlyOversizedRunsFail(): Monitor {
  let memberStartedMs = 0;
  const [requestedMs, returnedMs] = [new Map<unknown, number>(), new Map<unknown, number>()];
  return withExemptions((excuses) => ({
    watches: ['run-ended', 'host-started', 'result-requested', 'result-returned'],
    observe({ node, observation, atUs }) {
      const { type, key } = observation;
      if (type === 'host-started' && node === 'n1') memberStartedMs = atUs / 1000;
      if (type === 'result-requested' && !requestedMs.has(key)) requestedMs.set(key, atUs / 1000);
      if (type === 'result-returned') returnedMs.set(key, atUs / 1000);
      if (type !== 'run-ended') return undefined;
      const { writer, outcome } = observation as unknown as { writer: string; outcome: string };
      const isDropped = LARGE_RESULTS.includes(writer) && RESULT_DROPPED.test(outcome);
      const askedMs = requestedMs.get(key)!;
      const isLate = askedMs >= (returnedMs.get(key) ?? Infinity);
      if (excuses('result dropped before the request', isDropped && isLate)) return undefined;
      if (excuses('result dropped before a reconnect', isDropped && askedMs < memberStartedMs)) return undefined;
      const expected = EXPECTED_ERRORS[writer] ?? /^succeeded$/;
      return expected.test(outcome) ? undefined : `a run of ${writer} ended with: ${outcome}`;
    },
  }));
}

/** One to three kinds of writer try to overfill a tiny store. */
export const productCapacityScenario: Scenario = builtInScenario({
  name: 'product-capacity',
  programs: { host: programOf('host'), user: programOf('user') },
  setup(random) {
    const dice = new Dice(random);
    const writers = [...new Set(dice.list(1, 3, () => dice.pick(WRITERS)))];
    return setupOf({ writers, slots: dice.between(1, 3), isRemote: dice.oneIn(3) });
  },
  faults: { faults: ['crash', 'slow-disk', 'unsynced-lost'], maxDown: 1, maxFaults: 2 },
  faultMs: 30_000,
  healMs: 3_600_000,
  endsWhen: 'user-finished',
  checksEarlyEnd: true,
  properties: {
    always: {
      'store-is-bounded': storeIsBounded,
      'results-are-stored': resultsAreStored,
      'all-work-ends': () =>
        each('user-finished', ({ unfinished }) => (unfinished as string[]).map((one) => `${one} is open`).join(', ')),
      'only-oversized-runs-fail': onlyOversizedRunsFail,
      'nothing-crashes': () => ({
        isTripwire: true,
        watches: ['error-logged', 'process-exited'],
        observe: ({ observation }) => JSON.stringify(observation),
      }),
    },
    sometimes: {
      'user-finished': () => ({ observe: ({ observation }) => observation.type === 'user-finished' }),
      'step-compensated': () => ({ observe: ({ observation }) => observation.type === 'compensated' }),
    },
  },
});
