import { resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import { isTerminal, type StoredValue } from '../../scheduler/model/index.js';
import { retryOnce } from '../../service/client/retries.js';
import { useRetries } from '../../service/client/scheduler-client.js';
import { thrownText } from '../../service/process/user-code.js';
import { executeDurable } from '../../tasks/durable/execute.js';
import { useEngine } from '../../tasks/durable/register.js';
import { withHost } from '../../tasks/embedded/with-host.js';
import * as tasks from '../../tasks/index.js';
import { requireSettings, withoutRemoteSettings } from '../../tasks/settings.js';
import { decodeValue } from '../../service/values/decode.js';
import type { Process } from '../../sim/process/process.js';
import type { TestSignal } from '../durable/options.js';
import { refuseConfiguredTasks } from './config-tasks.js';
import { SUBMITTER, type SubmissionReply, type SubmitRun } from './messages.js';
import { withShortWaits } from './short-waits.js';
import type { SimulatedHost } from './simulated-host.js';

interface Submittable {
  readonly name: string;
  submit(input: unknown, options: tasks.SubmitOptions): Promise<{ readonly id: string }>;
}

interface Defined {
  readonly task: Submittable;
  readonly scheduler: tasks.Scheduler;
}

/**
 * The `orrery/tasks` that one simulated process imports. All processes share the thread's copy of the library, because
 * evaluating its 700 modules at each start would cost more than the rest of a seed. That is safe because a scheduler
 * keeps all its state in its instance, and takes its clock, timers and submission ids from its host.
 */
export class SimulatedLibrary {
  readonly exports: object;
  /** The tasks and workflows that the application has defined. */
  readonly #defined = new Map<string, Defined>();

  constructor(
    private readonly process: Process,
    private readonly host: SimulatedHost,
  ) {
    useEngine(executeDurable);
    useRetries(retryOnce);
    this.exports = { ...tasks, Scheduler: schedulerClass(process, host, this.#defined), inThread: inThreadOf(process) };
  }

  /**
   * Submits a run through the application's own task, which has the options and the schema. A request with a `runId`
   * sends that run a signal or cancels it instead. If the scheduler is unavailable there is no reply, so the submitter
   * asks the next worker.
   */
  async submit({ id, task, call, runId }: SubmitRun): Promise<void> {
    if (!this.host.isWorking) return;
    const found = this.#defined.get(task);
    if (found === undefined) {
      const reason = `the application has no such task or workflow; it has ${[...this.#defined.keys()].join(', ') || 'none'}`;
      return this.#reply({ type: 'run-not-submitted', id, reason, isFinal: false });
    }
    const { value, types } = call as StoredValue;
    const given = decodeValue(value, types);
    try {
      if (runId !== undefined) await followUp(found.scheduler.run(runId), given as TestSignal | null, `signal-${id}`);
      this.#reply({ type: 'run-submitted', id, runId: runId ?? (await submitted(found.task, given)) });
    } catch (error) {
      if (!(error instanceof tasks.SchedulerUnavailable))
        this.#reply({ type: 'run-not-submitted', id, reason: thrownText(error), isFinal: true });
    }
  }

  #reply(reply: SubmissionReply): void {
    if (this.process.isAlive) this.process.system.send(SUBMITTER, reply);
  }
}

async function submitted(task: Submittable, call: unknown): Promise<string> {
  const { input, options } = call as { input: unknown; options: tasks.SubmitOptions };
  return (await task.submit(input, options)).id;
}

/** Sends a signal, or else cancels the run. A run may end before its signal arrives, which is not an error. */
async function followUp(run: tasks.Run<unknown>, signal: TestSignal | null, key: string): Promise<void> {
  try {
    await (signal === null ? run.cancel() : run.signal(signal.name, signal.payload, { key }));
  } catch (error) {
    const state = error instanceof tasks.TaskRejected ? await run.state() : undefined;
    if (state === undefined || !isTerminal(state)) throw error;
  }
}

/** Returns a `Scheduler` class that runs on the simulated host, and adds each task that it defines to `defined`. */
function schedulerClass(process: Process, host: SimulatedHost, defined: Map<string, Defined>): typeof tasks.Scheduler {
  class Scheduler extends tasks.Scheduler {
    constructor(settings: tasks.SchedulerSettings) {
      requireSettings(settings);
      // The simulation provides the cluster and the disk, so it uses neither the folder nor the file's settings.
      const { config, ...rest } = settings as typeof settings & { readonly config?: string };
      if (config !== undefined) refuseConfiguredTasks(process, config);
      super(withHost({ ...withoutRemoteSettings(rest), folder: '.' }, host));
    }

    override reload(): ReturnType<tasks.Scheduler['reload']> {
      return { taken: [], needRestart: [] };
    }
  }
  for (const method of ['handle', 'task', 'workflow', 'durable'] as const) {
    const define = Reflect.get(tasks.Scheduler.prototype, method) as (...args: unknown[]) => Submittable;
    Reflect.set(Scheduler.prototype, method, function (this: Scheduler, ...args: unknown[]) {
      const { maxWaitMs } = host.membership;
      if (method === 'durable' && maxWaitMs !== undefined) args[1] = withShortWaits(args[1], maxWaitMs);
      const task = define.apply(this, args);
      // `task()` only refers to a task, so it must not replace the entry of a method that has a handler.
      if (method !== 'task' || !defined.has(task.name)) defined.set(task.name, { task, scheduler: this });
      return task;
    });
  }
  return Scheduler;
}

/** Replaces `inThread`. A simulated process has only one thread, so the function is called directly. */
function inThreadOf(process: Process): (module: URL | string, name: string) => (...args: unknown[]) => unknown {
  return (module, name) => {
    const file = String(module).startsWith('file:') ? fileURLToPath(module) : resolve(process.cwd, String(module));
    return async (...args) => {
      const work = (process.createRequire(file)(file) as Record<string, unknown>)[name];
      if (typeof work !== 'function') throw new TypeError(`${String(module)} exports no function named ${name}`);
      return await (work as (...args: unknown[]) => unknown)(...args);
    };
  };
}
