// A machine that runs a scheduler: a member, the application, or both. It takes the user's calls as lines of JSON.
import { mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { hostname } from 'node:os';
import { createInterface } from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';
import { Scheduler, PartlySubmitted, SchedulerUnavailable, TaskRejected } from '../../../../tasks/index.js';
import { compare, NO_FAILURE, report, reportLog, RESTART_CODE, type Failure } from '../../application/observations.js';
import { application, CALL_PORT } from '../environment.js';
import { Calls } from './calls.js';
import { DatabaseFailure } from './database.js';
import { CONFIG_FILE, CONNECTION, DATA_FOLDER, prepareSettings } from './settings.js';
import { changeState, readState, type HostState } from './state.js';
import { Tasks } from './tasks.js';
import { deliverLateRows, hasLateRows, startRelay } from './relay.js';
import { setFaultPoints } from './fault-points.js';
import { hasCompensatedWithin } from './work.js';

export type HostCalls = Calls & typeof administration;

const ARCHIVE_FOLDER = `${DATA_FOLDER}/archive`;

const stateAtBoot = readState();
let scheduler: Scheduler | undefined;
/** Undefined until the scheduler has started. */
let calls: Calls | undefined;

/** The operator's calls. They work even while the scheduler is stopped. */
const administration = {
  /**
   * Changes the machine's state, and restarts the process with this grace period. The operator repeats the call, and
   * only the new process reports success. If `graceMs` is null, the scheduler reloads its configuration instead.
   */
  async configure(changes: Partial<HostState> & Pick<HostState, 'change'>, graceMs: number | null): Promise<void> {
    // Changes are numbered. A repeated one is not stored again, and is complete if this process started after it.
    if (changes.change > readState().change) changeState(changes);
    if (changes.change <= stateAtBoot.change) return;
    if (graceMs === null) {
      prepareSettings();
      return void scheduler?.reload();
    }
    deliverLateRows();
    await scheduler?.close({ graceMs });
    process.exit(RESTART_CODE);
  },

  setFaultPoints,
  hasCompensatedWithin,
  hasLateRows,
  deliverLateRows,

  /** Records that the job has been repaired `count` times. Its `broken` work reads that number. */
  async repair(job: string, count: number): Promise<void> {
    changeState({ repairs: { ...readState().repairs, [job]: count } });
  },
};

function failureOf(error: unknown): Failure {
  if (error instanceof SchedulerUnavailable) return error.mayHaveHappened ? 'unknown' : 'unavailable';
  if (error instanceof TaskRejected) return error.code === 'not-durable' ? error.code : 'rejected';
  return error instanceof DatabaseFailure || error instanceof PartlySubmitted ? 'unknown' : 'unexpected';
}

/** Invokes the method that a line names, and returns the reply. After a failure, `value` is the error as a string. */
async function respond(line: string): Promise<object> {
  const { id, call, args } = JSON.parse(line) as { id: number; call: string; args: unknown[] };
  const target = call in administration ? administration : calls;
  if (target === undefined) return { id, failure: 'unavailable', value: 'not started' };
  try {
    const value: unknown = await Reflect.apply(Reflect.get(target, call), target, args);
    return { id, failure: NO_FAILURE, value: value ?? null };
  } catch (error) {
    return { id, failure: failureOf(error), value: String(error) };
  }
}

/** Runs `orrery restore` in this process, because a simulated process cannot start another. */
async function restore(backup: string): Promise<void> {
  rmSync(DATA_FOLDER, { recursive: true, force: true });
  writeFileSync('/tmp/backup', backup, 'base64');
  prepareSettings();
  process.argv.splice(2, Infinity, 'restore', '/tmp/backup', '--config', CONFIG_FILE, '--no-pause-tasks');
  await import(new URL('../../../../cli/main.js', import.meta.url).href);
  compare('the exit code of orrery restore', process.exitCode ?? 0, 0);
  changeState({ backup: '' });
}

async function start(): Promise<void> {
  const isApp = application.apps.includes(hostname());
  scheduler = new Scheduler({ ...prepareSettings(), log: reportLog });
  // A member of a cluster has no handlers, and only gets calls for its HTTP API.
  const tasks = isApp ? new Tasks(scheduler, stateAtBoot.release) : undefined;
  for (;;) {
    try {
      await scheduler.start();
      break;
    } catch (error) {
      if (!(error instanceof SchedulerUnavailable)) throw error;
      await sleep(500);
    }
  }
  const cluster = isApp ? application.cluster : undefined;
  const lightClient = cluster?.usesLightClient
    ? new (await import('../../../../tasks/remote/exports.js')).Client(CONNECTION)
    : undefined;
  // No relay starts if a restart has been requested meanwhile.
  if (isApp && application.hasDatabase && readState().change === stateAtBoot.change)
    startRelay(lightClient ?? scheduler);
  calls = new Calls(scheduler, tasks, lightClient ?? scheduler);
}

// The process starts here. It first does what the operator ordered before the restart.
process.on('uncaughtExceptionMonitor', (error) => report({ type: 'uncaught', message: error.stack ?? String(error) }));
if (stateAtBoot.backup !== '') await restore(stateAtBoot.backup);
if (stateAtBoot.archive !== 'kept') {
  rmSync(ARCHIVE_FOLDER, { recursive: true, force: true });
  if (stateAtBoot.archive === 'damaged') {
    mkdirSync(ARCHIVE_FOLDER, { recursive: true });
    writeFileSync(`${ARCHIVE_FOLDER}/runs.sqlite`, Buffer.alloc(8_192, 'damaged'));
  }
  changeState({ archive: 'kept' });
}
createServer((socket) => {
  socket.on('error', () => undefined);
  createInterface({ input: socket })
    .on('error', () => undefined)
    .on('line', (line) => {
      // An empty line only tests the connection.
      if (line === '') return;
      void respond(decodeURIComponent(line)).then((response) =>
        socket.write(`${encodeURIComponent(JSON.stringify(response))}\n`),
      );
    });
}).listen(CALL_PORT);
if (!stateAtBoot.isStopped) await start();
