import type { TaskDefinition } from '../../scheduler/index.js';
import { NODES, until } from './processes.js';
import { LIMIT_MS, type Demo } from './demo-cluster.js';

/** Submits tasks to any node that responds. Each submission has its own id, so it is safe to retry after a timeout. */
export class Load {
  isOver = false;
  submitted = 0;
  repeated = 0;

  constructor(
    private readonly demo: Demo,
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
      const request = { verb: 'submit', submissionId: `load-${number}`, task } as const;
      const response = await this.demo.processes.ask(node, request).catch(() => undefined);
      return response?.type === 'accepted' ? response.executionId : undefined;
    });
    if (tries > 1) this.repeated++;
    this.demo.submitted.push({ task, executionId });
  }
}
