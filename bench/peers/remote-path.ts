import { setTimeout as wait } from 'node:timers/promises';
import { flag, parseFlags } from '../flags.js';
import { Driver, LARGE, LARGE_SHARE, SMALL, type Figures } from './measure.js';
import { Place } from './place.js';
import { formatResults } from './results.js';
import { isInstalled, otherRemoteBuild, SYSTEMS, type System } from './systems.js';

const HELP = `Measures a producer, a member and a remote worker with inputs of 1 kB and 50 kB, next to BullMQ. Needs Linux.`;

/** Results and the archive are written after the last task has started. */
const SETTLE_MS = 1_500;

const { against, rounds, tasks } = parseFlags(HELP, {
  against: flag.text('also measure this built clone of Orrery'),
  rounds: flag.number('rounds per size, after a warm-up; the tables show medians', 5, 1, 99),
  tasks: flag.number('tasks of 1 kB per round, and a fifth as many of 50 kB', 5000, 1, 100_000),
});

/** All systems stay up and take short turns, so that a change in the machine's load affects them equally. */
async function compare(systems: readonly (System & { readonly place: Place })[]): Promise<void> {
  const results = [];
  for (const system of systems) {
    const { driver } = await Driver.open(system.place, await system.start(system.place));
    results.push({ ...system, driver, rounds: [] as Figures[] });
  }
  for (const [size, count, mode] of [
    ['small', tasks, SMALL],
    ['large', Math.ceil(tasks * LARGE_SHARE), LARGE],
  ] as const) {
    for (let round = 0; round <= rounds; round++) {
      for (const { title, place, driver, rounds: figures } of results) {
        const beforeMs = place.cpuMs();
        const perSecond = await driver.tasksPerSecond(count, mode);
        await wait(SETTLE_MS);
        const cpuUs = (1000 * (place.cpuMs() - beforeMs)) / count;
        const label = `${mode.inputBytes} bytes, ${round === 0 ? 'warm-up' : `round ${round}`}, ${title}`;
        console.error(`${label}: ${Math.round(perSecond)} tasks/s, ${Math.round(cpuUs)} CPU µs per task`);
        if (round > 0) figures.push({ [size]: perSecond, [`${size}CpuUs`]: cpuUs });
      }
    }
  }
  console.log(formatResults(results));
}

const chosen = SYSTEMS.filter(({ id }) => id.endsWith('-remote')).filter(isInstalled);
if (against !== undefined) chosen.push(otherRemoteBuild(against));
const systems = chosen.map((system) => ({ ...system, place: new Place() }));
const close = (): Promise<unknown> => Promise.all(systems.map(({ place }) => place.close()));
const interrupt = (): void => void close().finally(() => process.exit(1));
process.once('SIGINT', interrupt).once('SIGTERM', interrupt);
await compare(systems).finally(close);
