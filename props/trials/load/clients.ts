import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { appendFileSync, writeFileSync } from 'node:fs';
import { Agent, request, type IncomingMessage } from 'node:http';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { readConfig } from '../../../service/config/config.js';
import { startConfiguredNode } from '../../../service/node/configured-node.js';
import type { TaskFunction } from '../../../service/executors/function/function-executor.js';
import { SchedulerClient } from '../../../service/client/scheduler-client.js';
import { itemAt } from '../../required.js';
import type { Cluster } from '../cluster/cluster.js';
import { freePort } from '../../../test-support/free-port.js';
import { RESPONSE_TIMEOUT_MS, type Submit } from '../cluster/open-loop.js';
import type { Trial } from '../cluster/trial.js';

/** Stays below the 64 concurrent requests that a node accepts. */
const CONNECTIONS_PER_NODE = 60;

/** The client through which the load reaches a cluster. */
export interface LoadClient {
  readonly submit: Submit;
  /** The member that runs in this process, and therefore cannot be killed. */
  readonly ownMember?: string;
  close(): void | Promise<void>;
}

/** Starts the members with the HTTP API enabled. The client sends one task per request over keep-alive connections. */
export async function startWithHttp(cluster: Cluster): Promise<LoadClient> {
  const token = randomBytes(32).toString('hex');
  writeFileSync(join(cluster.folder, 'token'), token, { mode: 0o600 });
  const addresses = new Map<string, string>();
  for (const node of cluster.members) {
    addresses.set(node, `127.0.0.1:${await freePort()}`);
    cluster.amend(node, { http: { listen: addresses.get(node), tokenFile: 'token' } });
    cluster.start(node);
  }
  const agent = new Agent({ keepAlive: true, maxSockets: CONNECTIONS_PER_NODE });
  const headers = { 'content-type': 'application/json', authorization: `Bearer ${token}` };
  return {
    async submit({ submissionId, task }) {
      const url = `http://${addresses.get(cluster.nextMember())}/api/v1/tasks?submission=${submissionId}`;
      const sent = request(url, { method: 'POST', agent, headers, signal: AbortSignal.timeout(RESPONSE_TIMEOUT_MS) });
      // An error after the response headers surfaces when the body is read.
      sent.on('error', () => undefined).end(task.json);
      const [response] = (await once(sent, 'response')) as [IncomingMessage];
      const body = await text(response);
      if (response.statusCode !== 200) throw new Error(`${response.statusCode} ${body}`);
    },
    close: () => agent.destroy(),
  };
}

/**
 * Runs the first member in this process, like an application that uses `orrery/tasks`, and starts the others as child
 * processes.
 */
export async function startInside(cluster: Cluster, trial: Trial): Promise<LoadClient> {
  const ownMember = itemAt(cluster.members, 0);
  for (const node of cluster.members.slice(1)) cluster.start(node);
  cluster.amend(ownMember, { executors: {} });
  const work: TaskFunction = (_input, attempt) => void trial.ledger.takeEffect(attempt);
  const running = await startConfiguredNode(readConfig(cluster.configFile(ownMember)), {
    functions: new Map([['work', work]]),
    log(level, message, fields) {
      const line = JSON.stringify({ time: new Date(), level, message, ...fields });
      appendFileSync(join(cluster.folder, `${ownMember}.log`), `${line}\n`);
    },
    halted: (reason) => trial.fail(`${ownMember} has halted: ${reason}`),
  });
  const client = new SchedulerClient(running.node);
  return {
    ownMember,
    async submit({ submissionId, task }) {
      const reply = await client.ask({ type: 'submit', submissionId, task: task.definition });
      if (!reply.ok || reply.result.type !== 'accepted') throw new Error(JSON.stringify(reply));
    },
    async close() {
      client.close();
      await running.stop();
    },
  };
}
