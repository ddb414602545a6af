import { resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import type { StoredValue } from '../../scheduler/model/index.js';
import { thrownText } from '../../service/process/user-code.js';
import { withHost } from '../../service/tasks/embedded/with-host.js';
import * as tasks from '../../service/tasks/index.js';
import { requireSettings, withoutRemoteSettings } from '../../service/tasks/settings.js';
import { decodeValue } from '../../service/values/decode.js';
import type { Process } from '../../sim/process/process.js';
import { refuseConfiguredTasks } from './config-tasks.js';
import { SUBMITTER, type SubmissionReply, type SubmitRun } from './messages.js';
import type { SimulatedHost } from './simulated-host.js';

interface Submittable {
  readonly name: string;
  submit(input: unknown, options: tasks.SubmitOptions): Promise<{ readonly id: string }>;
}

/**
 * `orrery/tasks` as one process sees it. Evaluating its 700 modules at each start would cost more than the rest of a
 * seed, so all processes use the thread's copy. That is safe because a scheduler keeps all its state in its instance,
 * and takes its clock, timers and submission ids from its host.
 */
export class SimulatedLibrary {
  readonly exports: object;
  /** The tasks and workflows that the application has defined. */
  readonly #defined = new Map<string, Submittable>();

  constructor(
    private readonly process: Process,
    private readonly host: SimulatedHost,
  ) {
    this.exports = { ...tasks, Scheduler: schedulerClass(process, host, this.#defined), inThread: inThreadOf(process) };
  }

  /** Submits a run through the application's own task, which has the options and the schema. */
  async submit({ id, task, call }: SubmitRun): Promise<void> {
    if (!this.host.isWorking) return;
    const found = this.#defined.get(task);
    if (found === undefined) {
      const reason = `the application has no such task or workflow; it has ${[...this.#defined.keys()].join(', ') || 'none'}`;
      return this.#reply({ type: 'run-not-submitted', id, reason, isFinal: false });
    }
    const { value, types } = call as StoredValue;
    const { input, options } = decodeValue(value, types) as { input: unknown; options: tasks.SubmitOptions };
    try {
      this.#reply({ type: 'run-submitted', id, runId: (await found.submit(input, options)).id });
    } catch (error) {
      if (!(error instanceof tasks.SchedulerUnavailable))
        this.#reply({ type: 'run-not-submitted', id, reason: thrownText(error), isFinal: true });
    }
  }

  #reply(reply: SubmissionReply): void {
    if (this.process.isAlive) this.process.system.send(SUBMITTER, reply);
  }
}

function schedulerClass(
  process: Process,
  host: SimulatedHost,
  defined: Map<string, Submittable>,
): typeof tasks.Scheduler {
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
  for (const method of ['handle', 'task', 'workflow'] as const) {
    const define = Reflect.get(tasks.Scheduler.prototype, method) as (...args: unknown[]) => Submittable;
    Reflect.set(Scheduler.prototype, method, function (this: Scheduler, ...args: unknown[]) {
      const task = define.apply(this, args);
      if (method !== 'task' || !defined.has(task.name)) defined.set(task.name, task);
      return task;
    });
  }
  return Scheduler;
}

/** A simulated process has one thread, so the function runs there. */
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
