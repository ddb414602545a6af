// `orrery/sim`: one run, a handwritten plan, invalid plans, and that a seed repeats its run.
import { createCalendar } from 'orrery/node';
import { exploreInline, findPlanFault, InvalidPlan, readPlan, runInline, SEED_STRATEGIES } from 'orrery/sim';
import { bad, good } from '../data/ping.mjs';

const options = { calendar: createCalendar(), keepTrace: true };
const [one, again] = [runInline(good, { seed: 3 }, options), runInline(good, { seed: 3 }, options)];
console.log(
  one.verdict,
  one.fingerprint === again.fingerprint,
  one.trace.length > 10,
  /^[0-9a-f]{16}$/.test(one.fingerprint),
);
const { setup } = one;
const plan = {
  faults: [
    {
      name: 'lose',
      fault: 'drop',
      at: { onMessage: 'ping', occurrence: 1 },
      target: { kind: 'all' },
      forMs: 40,
      params: { ppm: 1_000_000, type: 'pong' },
    },
    {
      name: 'crash',
      fault: 'crash',
      at: { ms: 700 },
      target: { kind: 'node', node: 's1' },
      forMs: 20,
      params: { loss: 'power' },
    },
  ],
};
console.log(
  'plan fault:',
  findPlanFault(plan, setup) ?? 'none',
  '| refused:',
  typeof findPlanFault({ faults: [{ ...plan.faults[0], fault: 'no-such' }] }, setup),
);
try {
  readPlan({ faults: 1 }, setup);
} catch (error) {
  console.log(error instanceof InvalidPlan);
}
const failed = runInline(bad, { seed: 1, plan: readPlan(plan, setup) }, options);
console.log(failed.verdict, failed.violations[0].property, failed.violations[0].message, JSON.stringify(failed.faults));
console.log(SEED_STRATEGIES.includes('swarm'));
const found = exploreInline({
  strategy: 'swarm',
  scenario: bad,
  calendar: options.calendar,
  params: {},
  firstSeed: 1,
  lastSeed: 100,
});
console.log(found.found?.result.violations[0].property);
const kinds = [
  'crash',
  'partition',
  'drop',
  'duplicate',
  'pause',
  'slow-link',
  'slow-disk',
  'hold',
  'reset',
  'corrupt',
  'partition-one-way',
  'crash-loop',
  'slow-node',
];
// A plan with a known kind of fault may still be refused for its parameters, but never for the field `fault`.
const isUnknown = (fault) =>
  /^plan\.faults\[0\]\.fault:/.test(findPlanFault({ faults: [{ ...plan.faults[0], fault }] }, setup));
console.log('unknown kinds of fault:', [...kinds, 'no-such'].filter(isUnknown).join());
