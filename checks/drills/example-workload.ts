import { dirname } from 'node:path';
import { setTimeout as wait } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { checkRealRun } from '../../props/recorded/check-real-run.js';
import { factOf } from '../../props/scheduler/index.js';
import type { ObservedRecord } from '../../runtime/actor/observation.js';
import { createCalendar } from '../../runtime/node/index.js';
import { isTerminal, type TaskDefinition } from '../../scheduler/index.js';
import { coordinatorOf } from '../../service/config/coordinators.js';
import { readDefinitionsFile } from '../../service/definitions/definitions-file.js';
import type { Cluster } from '../../props/trials/cluster/cluster.js';
import { nowMs, TrialFailure, until, WAIT_TIMEOUT_MS } from '../../props/trials/cluster/waiting.js';
import { listAll } from './listing.js';

export const NODES = ['n1', 'n2', 'n3'];
/** A node has few slots, so that slower nodes also get tasks. */
export const SLOTS = 2;
export const TASKS_FILE = fileURLToPath(new URL('../../../examples/tasks.yaml', import.meta.url));
export const EXAMPLE_TASKS = readDefinitionsFile(TASKS_FILE, createCalendar());

interface Load {
  taskOf(number: number): TaskDefinition;
  /** How long a client waits after an accepted submission. */
  readonly pauseMs: number;
  readonly clients?: number;
  readonly submissionsMax?: number;
}

function exampleProgram(name: string): string {
  return fileURLToPath(new URL(`../../examples/cluster/${name}.js`, import.meta.url));
}

/**
 * Runs the tasks of examples/ on a cluster. They include commands, schedules and tasks that fail, so they report to the
 * example's sink. A trial's ledger would expect exactly one effect from each submission.
 */
export class ExampleWorkload {
  /** The accepted submissions. The run id of a schedule is empty. */
  readonly accepted: { readonly task: TaskDefinition; readonly executionId: string }[] = [];
  readonly #records: ObservedRecord[] = [];
  #settledUs = 0;

  constructor(readonly cluster: Cluster) {
    cluster.members = NODES;
    cluster.observations.listen((record) => this.#records.push(record));
  }

  get records(): readonly ObservedRecord[] {
    this.cluster.observations.deliver();
    return this.#records;
  }

  /**
   * Starts the sink and the nodes, and waits until they are serving.
   * @param main The CLI of the build to run.
   */
  async start(settingsOf: (index: number) => object, main?: string): Promise<void> {
    const { cluster } = this;
    cluster.startProgram('sink', [process.execPath, exampleProgram('sink'), cluster.dataDirectory('sink'), '0']);
    cluster.observations.follow('sink', cluster.dataDirectory('sink'));
    const sink = await until('the sink listens', WAIT_TIMEOUT_MS, () => /^sink (\S+)$/m.exec(cluster.log('sink'))?.[1]);
    const environment = { EFFECT: `${process.execPath} effect.js` };
    const shell = { enabled: true, directory: dirname(exampleProgram('effect')), environment };
    const executors = { functions: exampleProgram('functions'), shell };
    await cluster.configure(NODES, { slots: SLOTS, sink, executors, journal: 'written' });
    for (const [index, node] of NODES.entries()) {
      cluster.amend(node, settingsOf(index));
      cluster.start(node, main);
    }
    await cluster.untilServing();
  }

  /** Submits tasks until `steps` has finished. */
  async underLoad(load: Load, steps: () => Promise<void>): Promise<void> {
    const { clients = 1, submissionsMax = Infinity } = load;
    let isOver = false;
    let count = 0;
    const runClient = async (): Promise<void> => {
      while (!isOver && count < submissionsMax) {
        const request = { verb: 'submit', task: load.taskOf(count), submissionId: `load-${count++}` } as const;
        const executionId = await until(`${request.submissionId} is accepted`, WAIT_TIMEOUT_MS, async () => {
          const response = await this.cluster.ask(this.cluster.nextMember(), request).catch(() => undefined);
          return response?.type === 'accepted' ? response.executionId : undefined;
        });
        this.accepted.push({ task: request.task, executionId });
        await wait(load.pauseMs);
      }
    };
    // Wait for everything, so that no step starts a node after the cluster has been closed.
    const results = await Promise.allSettled([
      steps().finally(() => (isOver = true)),
      ...Array.from({ length: clients }, runClient),
    ]);
    for (const result of results) if (result.status === 'rejected') throw result.reason;
  }

  /** Waits until every run has ended, and then stops all processes. Returns a time at which the cluster was idle. */
  async finish(): Promise<Date> {
    const { cluster } = this;
    const ids = new Set(this.accepted.map(({ executionId }) => executionId).filter((id) => id !== ''));
    await until('every task ends', 2 * WAIT_TIMEOUT_MS, async () => {
      const leader = await cluster.untilServing();
      const { open, done } = await listAll((request) => cluster.ask(leader, request));
      const ended = done.filter(({ executionId, state }) => ids.has(executionId) && isTerminal(state));
      return (ended.length === ids.size && open.length === 0) || undefined;
    });
    const settled = new Date();
    this.#settledUs = nowMs() * 1000;
    const codes = await Promise.all([...NODES, 'sink'].map((name) => cluster.end(name, 'SIGTERM')));
    if (codes.some((code) => code !== 0))
      throw new TrialFailure(`the exit codes after SIGTERM were ${codes.join(', ')}`);
    return settled;
  }

  /** Checks the finished run against the simulator's properties. Every effect must have been applied exactly once. */
  check(coordinator: 'raft' | 'etcd'): void {
    const { records } = this;
    const { violations, judged, seen } = checkRealRun({
      coordinator: coordinatorOf({ coordinator, stores: [] }),
      records,
      tasks: this.accepted.map(({ task }) => task),
      settledUs: this.#settledUs,
    });
    console.log(
      `checked ${judged.length} properties against ${records.length} observations; reached ${seen.join(', ')}`,
    );
    const applied = new Set(this.runsWith('effect-applied'));
    const failures = [
      ...violations.map(({ property, message, step }) => `${property}: ${message} (${step})`),
      ...this.runsWith('effect-refused')
        .filter((id) => !applied.has(id))
        .map((id) => `the sink rejected every effect of ${id}`),
    ];
    if (failures.length > 0) throw new TrialFailure(failures.join('\n'));
  }

  runsWith(type: 'effect-applied' | 'effect-refused'): readonly string[] {
    return this.records.flatMap((record) => factOf(record, type)?.executionId ?? []);
  }
}
