import { cpus } from 'node:os';
import { quantile } from '../papers/statistics.js';
import { nowMs } from './clock.js';
import type { Role } from './libraries.js';
import type { Application, Place } from './place.js';
import { shareOf } from './systems.js';
import type { Load } from './application-process.js';

export const FIGURES = {
  small: 'tasks/s, 1 kB',
  keyed: 'tasks/s, 1 kB with a dedupe key',
  awaited: 'tasks/s, 1 kB, awaiting the result',
  large: 'tasks/s, 50 kB',
  smallCpuUs: 'CPU µs per task, 1 kB',
  largeCpuUs: 'CPU µs per task, 50 kB',
  single: 'tasks/s, empty',
  bulk: 'tasks/s, empty, 1,000 per call',
  singleCpuUs: 'CPU µs per task, empty',
  medianMs: 'ms from submit to start, median',
  p99Ms: 'ms from submit to start, p99',
  sustained: 'tasks/s under sustained load',
  p99BeforeLoadMs: 'ms from submit to start before full load, p99',
  p99AfterLoadMs: 'ms from submit to start after full load, p99',
  importMs: 'ms to import the library',
  firstTaskMs: 'ms from the import to the first task',
  steps: 'steps/s, 100 runs in flight',
  stepCpuUs: 'CPU µs per step',
  stepMedianMs: 'ms from step to step, median',
  stepP99Ms: 'ms from step to step, p99',
} as const;
export type Figure = keyof typeof FIGURES;
export type Figures = Partial<Record<Figure, number>>;

type Mode = Omit<Load, 'count'>;

const SINGLY = { perCall: 1, inFlight: 200 };
const IN_BULK = { perCall: 1000, inFlight: 1 };
export const SMALL = { ...SINGLY, inputBytes: 1_000 };
export const LARGE = { perCall: 1, inFlight: 50, inputBytes: 50_000 };
export const LARGE_SHARE = 1 / 5;
const RUNS_IN_FLIGHT = 100;
const STEADY_PER_SECOND = 300;
/** A latency figure takes this share of a throughput figure's tasks. For 20,000 tasks it takes 3.3 s. */
const STEADY_SHARE = 1 / 20;

/** Measures a system that has just started, with `tasks` tasks for each throughput figure. */
export async function measureRound(place: Place, roles: readonly Role[], tasks: number): Promise<Figures> {
  const { driver, startUp } = await Driver.open(place, roles);
  // Warm up the JIT on each path. V8 recompiles much of the code when batches give way to single tasks.
  for (const mode of [IN_BULK, SINGLY]) await driver.tasksPerSecond(Math.ceil(tasks / 4), mode);
  await driver.latenciesMs(Math.ceil(3 * tasks * STEADY_SHARE));
  const latenciesMs = await driver.latenciesMs(Math.ceil(tasks * STEADY_SHARE));
  const [single, singleCpuUs] = await driver.rateAndCpuUs(tasks, SINGLY);
  const bulk = await driver.tasksPerSecond(tasks, IN_BULK);
  const [medianMs, p99Ms] = [quantile(latenciesMs, 0.5), quantile(latenciesMs, 0.99)];
  return { single, bulk, singleCpuUs, medianMs, p99Ms, ...startUp };
}

/** Measures a system that has just started, with inputs that consist of small objects. */
export async function measurePayloads(place: Place, roles: readonly Role[], tasks: number): Promise<Figures> {
  const { driver } = await Driver.open(place, roles);
  const afterWarmUp = async (count: number, mode: Mode): Promise<readonly [number, number]> => {
    await driver.tasksPerSecond(Math.ceil(count / 4), mode);
    return driver.rateAndCpuUs(count, mode);
  };
  const [large, largeCpuUs] = await afterWarmUp(Math.ceil(tasks * LARGE_SHARE), LARGE);
  const [small, smallCpuUs] = await afterWarmUp(tasks, SMALL);
  const [keyed] = await afterWarmUp(tasks, { ...SMALL, style: 'keyed' });
  const figures = { small, smallCpuUs, keyed, large, largeCpuUs };
  if (roles[0]?.library === 'graphile-worker') return figures;
  const [awaited] = await afterWarmUp(tasks, { ...SMALL, style: 'awaited' });
  return { ...figures, awaited };
}

/** Keeps a system under full load for `seconds`. Measures its latency before and after, for a twelfth of that time. */
export async function measureSustained(
  place: Place,
  roles: readonly Role[],
  tasks: number,
  seconds: number,
): Promise<Figures> {
  const { driver } = await Driver.open(place, roles);
  const measureP99Ms = async (): Promise<number> =>
    quantile(await driver.latenciesMs(Math.ceil((STEADY_PER_SECOND * seconds) / 12)), 0.99);
  // The first measurement warms up the JIT.
  await driver.tasksPerSecond(Math.ceil(tasks / 2), SINGLY);
  await measureP99Ms();
  const p99BeforeLoadMs = await measureP99Ms();
  const fromMs = nowMs();
  let done = 0;
  // The load comes in bursts, so that a queue that accepts tasks faster than it runs them builds no large backlog.
  for (; nowMs() - fromMs < 1000 * seconds; done += tasks) await driver.tasksPerSecond(tasks, SINGLY);
  const sustained = (1000 * done) / (nowMs() - fromMs);
  return { sustained, p99BeforeLoadMs, p99AfterLoadMs: await measureP99Ms() };
}

/** Measures durable functions. The warm-up and the throughput figure take `forMs` each, and the latency a third of it. */
export async function measureSteps(place: Place, [role]: readonly Role[], forMs: number): Promise<Figures> {
  const application = place.startApplication();
  await application('openDurable', role!);
  await application('runFunctions', { inFlight: RUNS_IN_FLIGHT, forMs });
  const [fromMs, busyBeforeMs] = [nowMs(), busyMs()];
  const count = await application('runFunctions', { inFlight: RUNS_IN_FLIGHT, forMs });
  const [steps, stepCpuUs] = [(1000 * count) / (nowMs() - fromMs), (1000 * (busyMs() - busyBeforeMs)) / count];
  await application('runFunctions', { inFlight: 1, forMs: forMs / 3 });
  const latenciesMs = await application('takeLatenciesMs');
  return { steps, stepCpuUs, stepMedianMs: quantile(latenciesMs, 0.5), stepP99Ms: quantile(latenciesMs, 0.99) };
}

/** The CPU time of the whole machine, which includes the processes that a server forks. */
function busyMs(): number {
  return cpus().reduce((sum, { times }) => sum + times.user + times.nice + times.sys + times.irq, 0);
}

/** Makes a system's application processes submit tasks, and waits for the tasks to start. */
export class Driver {
  #started = 0;

  private constructor(
    private readonly place: Place,
    private readonly producers: readonly Application[],
    private readonly workers: readonly Application[],
  ) {}

  /** Starts the applications and runs one task. If no application is only a producer, all of them submit. */
  static async open(place: Place, roles: readonly Role[]): Promise<{ driver: Driver; startUp: Figures }> {
    const all = roles.map(() => place.startApplication());
    const [first] = await Promise.all(all.map((application, n) => application('open', roles[n]!)));
    const workers = all.filter((_, n) => roles[n]!.slots > 0);
    const producers = all.filter((application) => !workers.includes(application));
    const driver = new Driver(place, producers.length > 0 ? producers : all, workers);
    const startedMs = await driver.#run(1, (producer, count) => producer('submit', { count, ...SINGLY }));
    // Several processes that start together slow each other down.
    if (first === undefined || all.length > 1) return { driver, startUp: {} };
    return { driver, startUp: { importMs: first.importMs, firstTaskMs: startedMs - first.fromMs } };
  }

  /** The rate from the first submission until the last task has started. */
  async tasksPerSecond(tasks: number, mode: Mode): Promise<number> {
    const each = Math.ceil(mode.inFlight / this.producers.length);
    const fromMs = nowMs();
    const lastMs = await this.#run(tasks, (producer, count) => producer('submit', { ...mode, count, inFlight: each }));
    return (1000 * tasks) / (lastMs - fromMs);
  }

  async rateAndCpuUs(tasks: number, mode: Mode): Promise<readonly [perSecond: number, cpuUs: number]> {
    const busyBeforeMs = busyMs();
    const perSecond = await this.tasksPerSecond(tasks, mode);
    return [perSecond, (1000 * (busyMs() - busyBeforeMs)) / tasks];
  }

  async latenciesMs(tasks: number): Promise<readonly number[]> {
    const perSecond = STEADY_PER_SECOND / this.producers.length;
    await this.#run(tasks, (producer, count) => producer('submitSteadily', { count, perSecond }));
    return (await Promise.all(this.workers.map((worker) => worker('takeLatenciesMs')))).flat();
  }

  /** Shares `tasks` among the producers. Resolves to the time at which the last task started. */
  async #run(tasks: number, submit: (producer: Application, count: number) => Promise<void>): Promise<number> {
    const { producers, workers } = this;
    const expected = this.#started + tasks;
    await Promise.all(producers.map((producer, n) => submit(producer, shareOf(tasks, producers.length, n))));
    let lastMs = 0;
    await this.place.until(`${tasks} tasks have started`, async () => {
      const progress = await Promise.all(workers.map((worker) => worker('progress')));
      this.#started = progress.reduce((sum, { started }) => sum + started, 0);
      lastMs = Math.max(...progress.map(({ lastStartMs }) => lastStartMs));
      return this.#started >= expected;
    });
    return lastMs;
  }
}
