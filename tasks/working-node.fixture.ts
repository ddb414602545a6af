import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { vi } from 'vitest';
import { createCalendar } from '../runtime/node/calendar.js';
import { isTerminal, schedulerObservation } from '../scheduler/index.js';
import type { RunRecord } from '../scheduler/model/index.js';
import { NEWEST_VERSION } from '../scheduler/model/cluster-versions.js';
import { randomSubmissionIds, submitTask, unwrapReply } from './requests.js';
import { readConfig, singleNodeConfig } from '../service/config/config.js';
import { startConfiguredNode, type ConfiguredNode } from '../service/node/configured-node.js';
import { readDefinitionsFile } from '../service/definitions/definitions-file.js';
import { SchedulerClient } from '../service/client/scheduler-client.js';

const nextSubmissionId = randomSubmissionIds();

export const WAIT = { timeout: 60_000, interval: 10 };

/** An in-process, single-node cluster that reads its configuration and tasks from files. */
export class WorkingNode {
  readonly folder = mkdtempSync(join(tmpdir(), 'orrery-working-'));
  #running!: ConfiguredNode;
  #client!: SchedulerClient;
  #tasks = 0;

  write(name: string, text: string): string {
    writeFileSync(join(this.folder, name), text);
    return join(this.folder, name);
  }

  async start(fields: object): Promise<void> {
    const { node, cluster, coordinator, coordinatorOptions } = singleNodeConfig(this.folder, 1);
    const usual = { node, cluster, coordinator, coordinatorOptions, listen: '127.0.0.1:0', dataDirectory: 'data' };
    let isUpgraded = false;
    this.#running = await startConfiguredNode(
      readConfig(this.write('n1.json', JSON.stringify({ ...usual, ...fields }))),
      {
        log: () => undefined,
        halted: () => undefined,
        isControlled: false,
        observed: (record) =>
          (isUpgraded ||= schedulerObservation(record, 'version-reached')?.version === NEWEST_VERSION),
      },
    );
    this.#client = new SchedulerClient(this.#running.node);
    await vi.waitUntil(() => isUpgraded, WAIT);
  }

  /** Submits a task and returns the run id. The task gets one attempt unless the `work` argument sets `retry`. */
  submit(work: object): Promise<string> {
    const bounds = 'steps' in work ? {} : { retry: { maxAttempts: 1 }, lease: '1m' };
    const tasks = [{ id: `task-${++this.#tasks}`, schedule: 'now', ...bounds, ...work }];
    const [task] = readDefinitionsFile(this.write('tasks.json', JSON.stringify({ tasks })), createCalendar());
    return submitTask(() => Object.assign(this.#client, { nextSubmissionId }), task!).then(
      ({ executionId }) => executionId,
    );
  }

  /** Waits until the run satisfies `holds`, and returns it. By default, waits until the run has finished. */
  until(executionId: string, holds = ({ state }: RunRecord) => isTerminal(state)): Promise<RunRecord> {
    return vi.waitUntil(async () => {
      const response = unwrapReply(await this.#client.ask({ type: 'show', executionId }));
      return (
        response.type === 'shown' && response.execution !== null && holds(response.execution) && response.execution
      );
    }, WAIT);
  }

  async run(work: object): Promise<RunRecord> {
    return this.until(await this.submit(work));
  }

  async cancel(executionId: string): Promise<void> {
    unwrapReply(await this.#client.ask({ type: 'cancel', executionId }));
  }

  async stop(): Promise<void> {
    this.#client.close();
    await this.#running.stop();
  }

  async remove(): Promise<void> {
    await this.stop();
    rmSync(this.folder, { recursive: true });
  }
}
