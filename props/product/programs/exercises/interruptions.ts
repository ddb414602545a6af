// Interrupts a scheduler at a moment that an exercise chooses.
import { cpSync, lstatSync } from 'node:fs';
import { Scheduler, type SchedulerSettings } from '../../../../tasks/index.js';
import { required } from '../../../required.js';
import { reportLog } from '../../application/observations.js';
import { aimedFaults, type AimedFault } from '../host/fault-points.js';

let folderCount = 0;

const nextFolder = (): string => `/tmp/own${++folderCount}`;

/** An embedded scheduler with a folder of its own, and by default no archive. `register` runs before each start. */
export class OwnScheduler<Tasks> {
  folder = nextFolder();
  #started: { readonly scheduler: Scheduler; readonly tasks: Tasks } | undefined;

  constructor(
    private readonly register: (scheduler: Scheduler) => Tasks,
    private readonly settings: Partial<SchedulerSettings> = {},
  ) {}

  /** The scheduler of the latest start. */
  get scheduler(): Scheduler {
    return required(this.#started, 'a started scheduler').scheduler;
  }

  /** What `register` returned for the latest start. */
  get tasks(): Tasks {
    return required(this.#started, 'a started scheduler').tasks;
  }

  async start(changes: Partial<SchedulerSettings> = {}): Promise<this> {
    const settings = { folder: this.folder, archive: { enabled: false }, log: reportLog, ...this.settings, ...changes };
    const scheduler = new Scheduler(settings as SchedulerSettings);
    this.#started = { scheduler, tasks: this.register(scheduler) };
    await scheduler.start();
    return this;
  }

  close(graceMs = 0): Promise<void> {
    return this.scheduler.close({ graceMs });
  }

  /** Copies the folder before closing, so the next start finds the files as they are now. Handlers are aborted. */
  crash(): Promise<void> {
    const old = this.folder;
    this.folder = nextFolder();
    cpSync(old, this.folder, { recursive: true, filter: (path) => !lstatSync(path).isSocket() });
    return this.close();
  }
}

/** Runs the parts of an exercise concurrently, on a new scheduler. */
export async function sideBySide(
  parts: readonly ((scheduler: Scheduler) => Promise<unknown>)[],
  settings: Partial<SchedulerSettings> = {},
): Promise<void> {
  const own = await new OwnScheduler(() => undefined, settings).start();
  await Promise.all(parts.map((part) => part(own.scheduler)));
  await own.close();
}

/** Injects faults into every embedded scheduler of this process, until `work` has ended. */
export async function withFaults<T>(faults: readonly AimedFault[], work: () => Promise<T>): Promise<T> {
  const aimed = faults.map((fault) => ({ ...fault, visits: 0 }));
  for (const fault of aimed) aimedFaults.add(fault);
  try {
    return await work();
  } finally {
    for (const fault of aimed) aimedFaults.delete(fault);
  }
}
