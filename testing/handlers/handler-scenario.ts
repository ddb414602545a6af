import { schedulerRaftScenario } from '../../props/scenarios/scheduler/basic.js';
import { historyReaderOf } from '../task-scenario/history-reader.js';
import type { Program } from '../../runtime/actor/actor.js';
import type { Random } from '../../runtime/ports.js';
import { LIMITS, NEWEST_VERSION } from '../../scheduler/model/index.js';
import { changeRelayActor } from '../../service/backup/change-relay.js';
import { WorkerOffer } from '../../service/node/worker-offer.js';
import { thrownText } from '../../service/process/user-code.js';
import { encodeValue } from '../../service/values/encode.js';
import { pickOne } from '../../sim/faults/draws.js';
import { nodeProcess, type NodeProcessOptions } from '../../sim/process/node-process.js';
import type { NodePlan, Scenario, SwarmOptions, WorkItem } from '../../sim/scenario.js';
import { isDatabase } from '../../sim/world/host/machine.js';
import { defaultFaults, IS_DEFAULT, NAMED_KINDS } from '../../sim/define-scenario.js';
import { UsageError } from '../../terminal/usage-error.js';
import { timeMsOf } from '../clock/settings.js';
import { applicationProcess } from './application.js';
import { runEnded } from './ended-runs.js';
import { drawHandlerFaults, drawSlowStatements, HANDLER_FAULTS } from './faults.js';
import { READY_MS, SUBMITTER, SUBMITTER_ACTOR, SUBMITTER_NODE, type SubmitRun } from './messages.js';
import { moduleFile, programFiles, requireSimulation, type HandlerSimulation, type Submission } from './options.js';
import { handlerProperties, WORK_FINISHED } from './properties.js';
import { relay, RELAY_ACTOR } from './relay.js';
import { submitter } from './submitter.js';

const START_OF_2026_MS = 1_767_225_600_000;
const DURATION_MS = 10_000;
const PHASE_MS = 60_000;
/** The submissions of a seed arrive within one of these periods, so that their handlers overlap in some seeds only. */
const SPREADS_MS = Object.freeze([0, 300, 4_000]);
/** With the default faults, about one seed in five interrupts no attempt. */
const SEEDS_NEEDED = 10;
/**
 * A follow-up is a signal or a cancellation. Those of submission N get the ids from N * 1,000 + 1, which are above the
 * ids of all submissions, because there are at most 1,000.
 */
const FOLLOW_UP_IDS = 1_000;

const historyReader = historyReaderOf(runEnded);

/**
 * Creates a scenario that runs your application, with its real handlers, on each worker of a simulated cluster. Workers
 * crash, pause and lose their connections while handlers run. Pass the scenario to `simulate` of `orrery/vitest`, or
 * export it for `simulateTasks` and `orrery hunt`.
 *
 * @param application The module that creates and starts the `Scheduler`, as a file URL or an absolute path.
 * @throws If a file does not exist or an option is invalid.
 * @example
 * ```ts
 * handlerScenario(new URL('./app.js', import.meta.url), {
 *   services: { payments: new URL('./fake-payments.js', import.meta.url) },
 *   submit: [{ task: 'charge', input: { orderId: 'order-1' } }],
 *   check: ({ observed }) => assert.equal(observed('charged').length, 1),
 * });
 * ```
 */
export function handlerScenario(application: URL | string, options: HandlerSimulation = {}): Scenario {
  const main = moduleFile('application', application);
  requireSimulation(options);
  const { name = 'handlers', durationMs = DURATION_MS, healMs = PHASE_MS, maxWaitMs, check, properties = {} } = options;
  const faultMs = options.faultMs ?? Math.max(PHASE_MS, durationMs);
  const epochMs = timeMsOf('now', options.now ?? START_OF_2026_MS);
  const workers = Array.from({ length: options.workers ?? 3 }, (_, index) => `n${index + 1}`);
  const services = programFiles('services', options, workers);
  const databases = Object.keys(options.services ?? {}).filter((host) => !services.has(host));
  const clients = programFiles('clients', options, [...workers, ...services.keys(), ...databases]);
  const submissions = (options.submit ?? []).map(requestOf);
  const faults = faultsOf(options, workers.length, databases);
  const plans = (ids: Iterable<string>, program: string, role: NodePlan['role']): NodePlan[] =>
    [...ids].map((id) => ({ id, program, params: null, role }));
  const nodes = [
    ...plans(workers, 'worker', 'server'),
    ...plans(services.keys(), 'service', 'sink'),
    ...plans(databases, 'database', 'store'),
    ...plans(clients.keys(), 'client', 'client'),
    ...plans([SUBMITTER_NODE], 'submitter', 'sink'),
  ];
  const optionsOf = (host: string): NodeProcessOptions => ({
    env: typeof options.env === 'function' ? options.env(host) : options.env,
    replaceModules: options.replaceModules,
  });
  const programs: Readonly<Record<string, Program>> = {
    worker: (node) => [
      ...schedulerRaftScenario.programs['member']!(node, memberParams(workers)),
      changeRelayActor,
      { name: 'history', definition: historyReader, params: null },
      applicationProcess(
        main,
        { ...optionsOf(node), restart: options.restart },
        { workers, isWorker: true, maxWaitMs },
      ),
    ],
    service: (node) => [nodeProcess(services.get(node)!, optionsOf(node))],
    database: (node) => [options.services?.[node]].filter(isDatabase),
    client: (node) => [
      { name: RELAY_ACTOR, definition: relay, params: workers },
      applicationProcess(clients.get(node)!, optionsOf(node), { workers, isWorker: false }),
    ],
    submitter: () => [{ name: SUBMITTER_ACTOR, definition: submitter, params: { workers } }],
  };
  return {
    name,
    programs,
    setup: (random) => ({ nodes, workload: drawWorkload(random, submissions), epochMs, storage: {} }),
    faultMs,
    healMs,
    endsWhen: WORK_FINISHED,
    checksEarlyEnd: true,
    faults,
    properties: handlerProperties({ durationMs, faultMs }, faults !== 'none', check, properties),
    sometimesAfterSeeds: SEEDS_NEEDED,
    ...(options.accept && { accept: options.accept }),
  };
}

/** Replaces the default `abortGraceMs` of an hour, which is longer than a simulation. */
const ABORT_GRACE_MS = 30_000;

/** The worker takes no work until the application has announced its slots and handlers. */
function memberParams(members: readonly string[]): NodePlan['params'] {
  const scheduler = { offer: WorkerOffer.NOTHING, abortGraceMs: ABORT_GRACE_MS };
  return { members, options: { scheduler, coordinator: null }, newestVersion: NEWEST_VERSION };
}

/**
 * Every seed gets `scripted` faults, which are aimed at running handlers. Unless the user has named kinds, the
 * simulator's default faults are enabled too. At most a minority of the workers, but at least one, may be down.
 */
function faultsOf(
  options: HandlerSimulation,
  workerCount: number,
  databases: readonly string[],
): SwarmOptions | 'none' {
  const { faults = HANDLER_FAULTS, maxFaults = 3 } = options;
  if (maxFaults === 0) return 'none';
  const scripted: SwarmOptions['scripted'] = (_setup, random) => [
    ...drawHandlerFaults(random, faults, maxFaults, databases),
    ...drawSlowStatements(random, databases),
  ];
  const namedKinds = (options.faults ?? []).map((kind) => (kind === 'database-crash' ? 'crash' : kind));
  const swarm = {
    faults: options.faults === undefined ? defaultFaults([]) : [],
    maxDown: Math.max(1, Math.floor((workerCount - 1) / 2)),
    scripted: Object.assign(scripted, { [NAMED_KINDS]: namedKinds }),
    [IS_DEFAULT]: true,
  };
  return swarm;
}

/** Converts a submission to the message for the submitter actor. Throws `UsageError` if a value cannot be encoded. */
function requestOf({ task, input, options, signals = [], cancelAtMs }: Submission, index: number): SubmitRun {
  const id = index + 1;
  try {
    const call = { input, options: { ...options, key: options?.key ?? `submission-${id}` } };
    const encoded = (value: unknown, path = '') =>
      encodeValue(value, `submit.${index}${path}`, LIMITS.storedDepth + 1, { bytesMax: 2 * LIMITS.valueBytes });
    const followUps = [
      ...signals.map(({ atMs = 0, ...signal }, at) => ({ atMs, call: encoded(signal, `.signals.${at}`) })),
      ...(cancelAtMs === undefined ? [] : [{ atMs: cancelAtMs, call: encoded(null) }]),
    ].map((followUp, at) => ({ ...followUp, id: id * FOLLOW_UP_IDS + at + 1 }));
    return { type: 'submit-run', id, task, call: encoded(call), ...(followUps.length > 0 && { followUps }) };
  } catch (error) {
    throw new UsageError(thrownText(error));
  }
}

function drawWorkload(random: Random, submissions: readonly SubmitRun[]): readonly WorkItem[] {
  const spreadMs = pickOne(random, SPREADS_MS);
  return submissions
    .map((message) => ({ atMs: READY_MS + random.between(0, spreadMs), to: SUBMITTER, message }))
    .sort((a, b) => a.atMs - b.atMs);
}
