import { writeFileSync } from 'node:fs';
import { cpus } from 'node:os';
import { parseFlags, wholeNumbers } from '../flags.js';
import { watchStealTime } from '../steal-time.js';
import type { Role } from './libraries.js';
import { measurePayloads, measureRound, measureSteps, measureSustained, type Figures } from './measure.js';
import { Place } from './place.js';
import { plotResults } from './plot.js';
import { formatResults } from './results.js';
import { isInstalled, otherBuild, SYSTEMS, type System } from './systems.js';

const STEPS_FOR_MS = 3500;
const IDS = SYSTEMS.map(({ id }) => id);

const HELP = `Compares Orrery with BullMQ, graphile-worker and DBOS. bench/peers/README.md describes the method.

  --rounds N     rounds per system; the tables show medians (3)
  --tasks N      tasks per throughput figure (20000)
  --sustain N    seconds of sustained load; 0 skips that measurement (120)
  --only ID,...  some of ${IDS.join(', ')}
  --durable      only the systems that run durable functions
  --against DIR  also measure one node of this built clone of Orrery
  --json FILE    write the figures of every round
  --svg FILE     write a plot of the medians`;

const { values } = parseFlags({
  options: {
    rounds: { type: 'string', default: '3' },
    tasks: { type: 'string', default: '20000' },
    sustain: { type: 'string', default: '120' },
    only: { type: 'string', default: IDS.join() },
    durable: { type: 'boolean', default: false },
    against: { type: 'string' },
    json: { type: 'string' },
    svg: { type: 'string' },
    help: { type: 'boolean', short: 'h', default: false },
  },
});

function chosenSystems(): readonly System[] {
  const ids = values.only.split(',');
  const unknown = ids.find((id) => !IDS.includes(id));
  if (unknown !== undefined) throw new RangeError(`--only: "${unknown}" is not a system; use ${IDS.join(', ')}`);
  return SYSTEMS.filter(({ id, isDurable }) => ids.includes(id) && (isDurable ?? !values.durable)).filter(isInstalled);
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

async function main(): Promise<void> {
  const [rounds = 0] = wholeNumbers('rounds', values.rounds, 1, 99);
  const [tasks = 0] = wholeNumbers('tasks', values.tasks, 1, 100_000);
  const [sustainSeconds = 0] = wholeNumbers('sustain', values.sustain, 0, 3600);
  const other = values.against === undefined ? [] : [otherBuild(values.against)];
  const results = [...chosenSystems(), ...other].map((system) => ({ ...system, rounds: [] as Figures[] }));
  const stealSinceStart = watchStealTime();
  const machine = { processor: cpus()[0]?.model, cores: cpus().length, node: process.version };
  // Saving after every measurement keeps the results of an interrupted benchmark.
  const save = (): void => {
    const document = { ...machine, stealPercent: stealSinceStart(), tasks, sustainSeconds, results };
    if (values.json !== undefined) writeFileSync(values.json, `${JSON.stringify(document, null, 2)}\n`);
    if (values.svg !== undefined) writeFileSync(values.svg, plotResults(results));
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
}

if (values.help) console.log(HELP);
else await main();
