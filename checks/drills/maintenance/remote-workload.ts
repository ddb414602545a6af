import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { trialTask } from '../../../props/trials/cluster/tasks.js';
import type { Trial } from '../../../props/trials/cluster/trial.js';
import { TrialFailure, until, WAIT_TIMEOUT_MS } from '../../../props/trials/cluster/waiting.js';
import { generateToken, hashOf, writeTokenList } from '../../../service/http/access/token-list.js';
import { freePort } from '../../../test-support/free-port.js';
import { NODES, type ExampleWorkload } from '../example-workload.js';
import type { Operator } from './operator.js';
import type { WorkerSettings } from './remote-worker.js';

export const WORKERS = ['w1', 'w2'];
const WORKER = fileURLToPath(new URL('./remote-worker.js', import.meta.url));
/** Some attempts outlast a node's restart, and some runs always wait in the store. */
const TASKS = [
  trialTask('remote-quick', 20),
  trialTask('remote-long', 3000),
  trialTask('remote-later', 20, { delay: '5s' }),
  trialTask('remote-durable', 5000, 'now', 'durable-work'),
];

/** Tasks that only remote workers can run. The trial's ledger expects exactly one effect from each. */
export class RemoteWorkload {
  private constructor(
    private readonly trial: Trial,
    private readonly operator: Operator,
    private readonly addresses: readonly string[],
    private readonly token: string,
  ) {}

  static async prepare(trial: Trial, operator: Operator): Promise<RemoteWorkload> {
    const token = generateToken();
    const entry = { name: 'worker', role: 'worker', sha256: hashOf(token), created: new Date().toISOString() } as const;
    writeTokenList(join(trial.folder, 'tokens.json'), [entry]);
    const addresses = await Promise.all(NODES.map(async () => `127.0.0.1:${await freePort()}`));
    return new RemoteWorkload(trial, operator, addresses, token);
  }

  /** The settings that let workers connect to a node. */
  settingsOf(index: number): object {
    return { http: { listen: this.addresses[index], tokens: 'tokens.json' } };
  }

  /** Submits the tasks until the trial settles. The example workload awaits and checks them with its own runs. */
  startLoad(perSecond: number, { cluster, accepted }: ExampleWorkload): void {
    this.trial.startLoad({
      perSecond,
      tasks: TASKS,
      async submit(submission) {
        await cluster.submit(submission);
        accepted.push({ task: submission.task.definition, executionId: submission.executionId });
      },
    });
  }

  /** @param main The CLI of the build whose library the worker uses. */
  async startWorker(name: string, main: string): Promise<void> {
    await this.operator.untilLogged(name, /the worker has started/, () => this.#spawn(name, main));
  }

  /** Starts a worker that is too old for the cluster, and waits for the refusal. */
  async startRefusedWorker(name: string, main: string): Promise<void> {
    const { cluster } = this.operator;
    await this.operator.untilLogged(name, /not supported; upgrade the worker/, () => {
      this.#spawn(name, main);
      cluster.expectEnd(name);
    });
    await cluster.end(name);
  }

  /** Waits until one task of each kind that is submitted from now on has had its effect. */
  async untilProgress(): Promise<void> {
    const { ledger } = this.trial;
    const before = ledger.submissions.length;
    await until('the remote workers complete new tasks', WAIT_TIMEOUT_MS, () => {
      if (this.trial.signal.aborted) throw new TrialFailure('the drill was aborted');
      const done = ledger.submissions.slice(before).filter(({ effectMs }) => effectMs !== undefined);
      return TASKS.every((task) => done.some((submission) => submission.task === task)) || undefined;
    });
  }

  #spawn(name: string, main: string): void {
    console.log(`  starting ${name} with the library of ${main}`);
    const url = this.addresses.map((address) => `http://${address}`);
    const settings: WorkerSettings = { clone: join(main, '../../..'), name, url, token: this.token };
    this.operator.cluster.startWithEffects(name, [process.execPath, WORKER, JSON.stringify(settings)]);
  }
}
