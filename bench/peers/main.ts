import { writeFileSync } from 'node:fs';
import { cpus } from 'node:os';
import { flag, parseFlags } from '../flags.js';
import { watchStealTime } from '../steal-time.js';
import type { Role } from './libraries.js';
import { measurePayloads, measureRound, measureSteps, measureSustained, type Figures } from './measure.js';
import { Place } from './place.js';
import { plotResults } from './plot.js';
import { formatResults } from './results.js';
import { isInstalled, otherBuild, SYSTEMS, type System } from './systems.js';

const STEPS_FOR_MS = 3500;
const IDS = SYSTEMS.map(({ id }) => id);

const flags = parseFlags('Compares Orrery with BullMQ, graphile-worker and DBOS. See bench/peers/README.md.', {
  rounds: flag.number('rounds per system; the tables show medians', 3, 1, 99),
  tasks: flag.number('tasks per throughput figure', 20_000, 1, 100_000),
  sustain: flag.number('seconds of sustained load; 0 skips that measurement', 120, 0, 3600),
  only: flag.someOf('the systems to measure', IDS),
  durable: flag.on('only the systems that run durable functions'),
  against: flag.text('also measure one node of this built clone of Orrery'),
  json: flag.text('write the figures of every round to this file'),
  svg: flag.text('write a plot of the medians to this file'),
});

function chosenSystems(): readonly System[] {
  const { only, durable } = flags;
  return SYSTEMS.filter(({ id, isDurable }) => only.includes(id) && (isDurable ?? !durable)).filter(isInstalled);
}

/** Measures a fresh instance of the system. A failure sets the exit code, and the other measurements continue. */
async function measure(
  system: System,
  label: string,
  figuresOf: (place: Place, roles: readonly Role[]) => Promise<Figures>,
): Promise<Figures> {
  const place = new Place();
  const interrupt = (): void => void place.close().finally(() => process.exit(1));
  process.once('SIGINT', interrupt).once('SIGTERM', interrupt);
  try {
    const figures = await figuresOf(place, await system.start(place));
    const summary = Object.entries(figures).map(([name, value]) => `${name} ${value.toFixed(1)}`);
    console.error(`${label}, ${system.title}: ${summary.join(', ')}`);
    return figures;
  } catch (error) {
    console.error(`${label}, ${system.title} failed: ${String(error)}`);
    process.exitCode = 1;
    return {};
  } finally {
    await place.close();
    process.off('SIGINT', interrupt).off('SIGTERM', interrupt);
  }
}

const { rounds, tasks, sustain: sustainSeconds } = flags;
const other = flags.against === undefined ? [] : [otherBuild(flags.against)];
const results = [...chosenSystems(), ...other].map((system) => ({ ...system, rounds: [] as Figures[] }));
const stealSinceStart = watchStealTime();
const machine = { processor: cpus()[0]?.model, cores: cpus().length, node: process.version };
// Saving after every measurement keeps the results of an interrupted benchmark.
const save = (): void => {
  const document = { ...machine, stealPercent: stealSinceStart(), tasks, sustainSeconds, results };
  if (flags.json !== undefined) writeFileSync(flags.json, `${JSON.stringify(document, null, 2)}\n`);
  if (flags.svg !== undefined) writeFileSync(flags.svg, plotResults(results));
};
save();
for (let round = 1; round <= rounds; round++) {
  for (const result of results) {
    const figuresOf = (place: Place, roles: readonly Role[]): Promise<Figures> =>
      result.isDurable ? measureSteps(place, roles, STEPS_FOR_MS) : measureRound(place, roles, tasks);
    const payloads =
      !result.isDurable &&
      (await measure(result, `round ${round}`, (...started) => measurePayloads(...started, tasks)));
    result.rounds.push({ ...payloads, ...(await measure(result, `round ${round}`, figuresOf)) });
    save();
  }
}
for (const result of results.filter(({ isSustained }) => isSustained && sustainSeconds > 0)) {
  result.rounds.push(
    await measure(result, 'sustained', (...started) => measureSustained(...started, tasks, sustainSeconds)),
  );
  save();
}
const steal = stealSinceStart()?.toFixed(1) ?? 'unknown';
console.log(`${machine.processor}, ${machine.cores} cores, Node ${machine.node}, steal time ${steal} %\n`);
console.log(formatResults(results));
