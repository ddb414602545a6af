import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { MAIN, ProcessGroup } from './process-group.js';
import { until } from './waiting.js';
import type { ControlRequestBody, ControlResult } from '../../../service/control/control-protocol.js';

const WAIT_MS = 60_000;

/** The nodes of a test. They have short timeouts, and may run shell commands. */
export class NodeProcesses extends ProcessGroup {
  constructor() {
    super(mkdtempSync(join(tmpdir(), 'orrery-nodes-')));
  }

  override configFile(node: string): string {
    return join(this.folder, `${node}.json`);
  }

  /** Replaces the nodes' configurations with those of a cluster. */
  configure(cluster: string, nodes: readonly string[], more: object = {}): Promise<void> {
    for (const node of nodes) this.write(node, { cluster });
    return this.link(nodes, more);
  }

  override write(node: string, fields: object): void {
    super.write(node, {
      coordinatorOptions: { electionTimeoutMs: { min: 300, max: 600 }, heartbeatMs: 50 },
      limits: { minBackoffMs: 20, maxBackoffMs: 200 },
      executors: { shell: { enabled: true, directory: '.' } },
      ...fields,
    });
  }

  start(...nodes: readonly string[]): void {
    for (const node of nodes)
      this.startProgram(node, [process.execPath, MAIN, 'node', '--config', `${node}.json`], { cwd: this.folder });
  }

  /** The node's output so far. */
  said(node: string): string {
    return this.log(node);
  }

  /** Retries until the node responds. */
  override ask(node: string, request: ControlRequestBody): Promise<ControlResult> {
    let failure: unknown;
    const ask = () => super.ask(node, request).catch((error: unknown) => void (failure = error));
    return until(`${node} responds`, WAIT_MS, ask).catch(() => {
      throw new Error(`${node} does not respond: ${String(failure)}; its log ends with:\n${this.logTail(node)}`);
    });
  }

  async remove(): Promise<void> {
    await this.close();
    rmSync(this.folder, { recursive: true, force: true });
  }
}
