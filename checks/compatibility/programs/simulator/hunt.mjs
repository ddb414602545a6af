// `orrery/hunt` and `orrery/threads`.
import { countSeeds, explore, parseSeedRange, parseShard, scenarioOf, shardRange } from 'orrery/hunt';
import { createCalendar } from 'orrery/node';
import { runInline } from 'orrery/sim';
import { loadScenario, ModuleNotUsable, runInThreads, ThreadPool } from 'orrery/threads';
import { bad, good } from '../data/ping.mjs';

const passed = await explore(good, { seeds: 30 });
const failed = await explore(bad, { seeds: { first: 1, last: 100 } });
console.log(passed.failure, passed.seedsRun, passed.reached.crashed > 0, failed.failure.result.violations[0].property);
console.log(
  JSON.stringify(parseSeedRange('3..9')),
  countSeeds(parseSeedRange('20')),
  JSON.stringify(shardRange({ first: 1, last: 100 }, parseShard('2/4'))),
);
const reference = { module: new URL('../data/ping.mjs', import.meta.url).href, export: 'good', params: {} };
const threads = await runInThreads(reference, { seed: 5 }, { threads: 2, isGuarded: true });
const inline = runInline(await loadScenario(reference), { seed: 5 }, { calendar: createCalendar() });
console.log((await scenarioOf(reference)).name, threads.fingerprint === inline.fingerprint, typeof ThreadPool);
try {
  await loadScenario({ ...reference, export: 'none' });
} catch (error) {
  console.log(error instanceof ModuleNotUsable);
}
