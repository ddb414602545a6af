import type { TaskDefinition } from '../../scheduler/index.js';
import { ControlClient } from '../../service/control/control-client.js';
import { NODES, until } from './processes.js';
import { LIMIT_MS, type Trial } from './trial.js';

/** Submits tasks to any node that responds. Each submission has its own id, so it is safe to retry after a timeout. */
export class Load {
  isOver = false;
  submitted = 0;
  repeated = 0;

  constructor(
    private readonly trial: Trial,
    private readonly taskOf: (number: number) => TaskDefinition,
    private readonly everyMs: number,
    private readonly most = Infinity,
  ) {}

  async run(): Promise<void> {
    while (!this.isOver && this.submitted < this.most) {
      await this.#submit(this.submitted++);
      await new Promise((done) => setTimeout(done, this.everyMs));
    }
  }

  async #submit(number: number): Promise<void> {
    const task = this.taskOf(number);
    let tries = 0;
    const executionId = await until(`task ${number} is accepted`, LIMIT_MS, async () => {
      const node = NODES[(number + tries++) % NODES.length]!;
      return submitTo(this.trial.processes.dataDirectory(node), `load-${number}`, task);
    });
    if (tries > 1) this.repeated++;
    this.trial.submitted.push({ task, executionId });
  }
}

async function submitTo(
  dataDirectory: string,
  submissionId: string,
  task: TaskDefinition,
): Promise<string | undefined> {
  try {
    const client = await ControlClient.open(dataDirectory);
    try {
      const response = await client.ask({ verb: 'submit', submissionId, task });
      return response.type === 'accepted' ? response.executionId : undefined;
    } finally {
      client.close();
    }
  } catch {
    return undefined;
  }
}
