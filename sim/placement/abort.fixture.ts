// Aborts each program on its command line where it calls `hang`, and checks that a later run is unaffected.
import { argv } from 'node:process';
import { fromEventLoop } from '../process/microtasks.js';
import { processScenario, writeProject } from '../process/simulate.fixture.js';
import { PlacedRun } from './placed-run.js';
import { runWithin } from './run-within.js';

for (const program of argv.slice(2)) {
  const folder = writeProject({
    'main.cjs': `const { AsyncLocalStorage, AsyncResource, createHook } = require('async_hooks'), http = require('http');
      const hang = require('hang'), scoped = () => new AsyncResource('scope').runInAsyncScope(hang);
      const { HANGS } = process.env, fail = () => { if (HANGS) throw new Error('ran after the abort'); };
      const request = (onRequest, onResponse) => http.createServer((_, response) => response.end(onRequest() ?? new Error().stack))
        .listen(80, () => http.get('http://localhost', onResponse));
      let resources = 0;
      createHook({ init: () => resources++ }).enable();
      new AsyncResource('probe');
      require('assert').ok(resources > 0);
      ${program}`,
    'node_modules/hang/index.js': 'const { HANGS } = process.env; module.exports = () => { while (HANGS); };',
  });
  const placed = (HANGS: string): PlacedRun =>
    PlacedRun.inline(processScenario(folder, { n1: ['main.cjs', { env: { HANGS } }] }), false);
  const before = await placed('').run({ seed: 1 }, {});
  const outcome = await fromEventLoop(() => runWithin(placed('yes'), { seed: 1 }, {}, 300));
  const after = await fromEventLoop(() => runWithin(placed(''), { seed: 1 }, {}, 60_000)).catch(String);
  if (typeof after === 'string') console.log(outcome, after);
  else console.log(outcome, after.ended.result.verdict, after.ended.result.fingerprint === before.result.fingerprint);
}
