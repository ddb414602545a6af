// Node.js programs in the simulator. Each scenario passes, or fails, however a run goes.
import { existsSync, readdirSync } from 'node:fs';
import { createCalendar } from 'orrery/node';
import { observe } from 'orrery/process';
import { runInlineAsync } from 'orrery/sim';
import { handlerScenario } from 'orrery/testing';
import { shop } from '../../stored/0.3.0/simulator/shop.mjs';
import { inKit } from '../../support/files.mjs';
import { orrery } from '../../support/processes.mjs';
import { pick, say } from '../../support/values.mjs';

const run = (scenario) => runInlineAsync(scenario, { seed: 1 }, { calendar: createCalendar() });
const failed = ({ violations }) => violations.map(({ property }) => property);
const [first, second] = [await run(shop('right')), await run(shop('right'))];
say(
  'passes, repeats, leaves no file',
  failed(first),
  first.fingerprint !== undefined && first.fingerprint === second.fingerprint,
  !['sold', inKit('sold'), inKit('stored/0.3.0/simulator/sold')].some(existsSync),
);
say('an assertion, a client without end', failed(await run(shop('wrong')))[0], failed(await run(shop('endless'))));
say('observe outside', observe({ type: 'nothing' }));

say(
  'hunt',
  (
    await orrery([
      'hunt',
      inKit('stored/0.3.0/simulator/shop.mjs'),
      '--seeds',
      '1..1',
      '--workers',
      '1',
      '--seed-timeout',
      '500',
      '--out',
      'out',
    ])
  ).status,
);
say('replay', (await orrery(['replay', `out/${readdirSync('out').find((name) => name.endsWith('.json'))}`])).status);

let seen;
const handlers = await run(
  handlerScenario(new URL('../data/buying-app.mjs', import.meta.url), {
    services: { shop: new URL('../../stored/0.3.0/simulator/server.cjs', import.meta.url) },
    env: { SHOP: 'http://shop' },
    submit: [{ task: 'buy', input: 'pen', signals: [{ name: 'review', payload: 'good', atMs: 1_000 }] }],
    workers: 1,
    faults: ['crash'],
    maxFaults: 1,
    durationMs: 5_000,
    maxWaitMs: 50_000,
    now: '2024-01-01T00:00Z',
    name: 'buying',
    check: ({ runs, observed }) => (
      (seen = [runs.map((one) => pick(one, 'task state input result')), observed('sold', { path: '/pen' }).length > 0]),
      false
    ),
  }),
);
say('handlerScenario, whose check says no', seen, failed(handlers).length);
