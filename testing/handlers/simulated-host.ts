import type { ObservedRecord } from '../../runtime/actor/observation.js';
import type { RunningNode } from '../../runtime/node/index.js';
import { LocalClients } from '../../runtime/node/local-clients.js';
import { inVirtualTime, sleep, type VirtualTime } from '../../runtime/node/real-time.js';
import { checkedResult, noWork } from '../../runtime/node/work.js';
import type { WorkPort, WorkResult } from '../../runtime/ports.js';
import { SCHEDULER_ACTOR, schedulerObservation, type SchedulerRequest } from '../../scheduler/index.js';
import { isTerminal, NEWEST_VERSION, RUNNER_ACTOR, type RunRecord } from '../../scheduler/model/index.js';
import { askActor, readOpenBreakers } from '../../service/client/node-queries.js';
import { SchedulerClient } from '../../service/client/scheduler-client.js';
import type { NodeConfig } from '../../service/config/config.js';
import type { ControlReply, ControlRequestBody } from '../../service/control/control-protocol.js';
import type { TaskFunction } from '../../service/executors/function/function-executor.js';
import type { ConfiguredNode, ConfiguredNodeOptions } from '../../service/node/configured-node.js';
import { schedulerPart } from '../../service/node/scheduler-part.js';
import { closedBefore } from '../../tasks/connection.js';
import type { NodeClient, SchedulerHost } from '../../tasks/embedded/host.js';
import { submissionIds } from '../../tasks/requests.js';
import { timeOf } from '../../sim/process/kernel-node/process-time.js';
import type { Process } from '../../sim/process/process.js';
import { HandlerCalls } from './handler-calls.js';
import { RELAY_ACTOR } from './relay.js';

/** A node's place in the simulated cluster. A node that is not a worker only sends requests. */
export interface Membership {
  readonly workers: readonly string[];
  readonly isWorker: boolean;
  /** The longest wait of a durable function on this node. */
  readonly maxWaitMs?: number | undefined;
}

/** The parts of a started scheduler that receive the output of its node's actors. */
interface Receivers {
  readonly work: WorkPort;
  readonly clients: LocalClients;
  observed(this: void, record: ObservedRecord): void;
}

/** One output of the node's actors, as a function that hands it to the right receiver. */
export type ActorOutput = (receivers: Receivers) => void;

/** A result reaches the actors this late, so that a fault can fall between a handler's last line and its report. */
const RESULT_DELAY_US = 2_000;
const POLL_MIN_MS = 20;
const POLL_MAX_MS = 2_000;

/**
 * Runs a `Scheduler` in a simulated process. The executors are the production ones. The node's actors run outside the
 * process, in the simulator (see `node-edge.ts`).
 */
export class SimulatedHost implements SchedulerHost {
  readonly node: string;
  readonly time: VirtualTime;
  /** True while the node takes work. */
  isWorking = false;
  readonly #clients: LocalClients;
  #receivers: Receivers | undefined;

  /** @param onStarted Called when the scheduler is ready for `receive`. */
  constructor(
    private readonly process: Process,
    readonly membership: Membership,
    private readonly onStarted: () => void,
  ) {
    const { host } = process.system;
    this.node = host.node;
    this.time = timeOf(process);
    this.#clients = new LocalClients(host.node, (envelope) => {
      if (process.isAlive) host.callActors(0, (actors) => actors.receive(envelope));
    });
  }

  receive(output: ActorOutput): void {
    inVirtualTime(this.time, () => output(this.#receivers!));
  }

  async startNode(config: NodeConfig, options: ConfiguredNodeOptions): Promise<ConfiguredNode> {
    if (this.#receivers !== undefined)
      this.process.refuse('a second Scheduler in one process', 'create one scheduler and share it');
    const handle = this.process.loop.openHandle();
    const { isWorker } = this.membership;
    const node = isWorker ? this.#localNode() : this.#relayedNode();
    const own = isWorker ? await this.#startWorker(node, config, options) : this.#startClient();
    const client = new SchedulerClient(node);
    this.process.system.observe({ type: 'scheduler-started' });
    return {
      node,
      reload: () => ({ taken: [], needRestart: [] }),
      ask: (request) => askNode(node, client, request),
      functionsAdded: own.functionsAdded,
      async stop() {
        await own.stop();
        client.close();
        handle.setOpen(false);
      },
    };
  }

  connect(node: RunningNode): NodeClient {
    const prefix = `${this.node.replaceAll('.', '-')}-${this.process.pid}-`;
    return Object.assign(new SchedulerClient(node), { nextSubmissionId: submissionIds(prefix) });
  }

  pollRun(client: NodeClient, runId: string): Promise<RunRecord | null> | undefined {
    return this.membership.isWorker ? undefined : pollThroughRelay(client, runId);
  }

  /** Starts the production executors, waits until the cluster has reached the newest version, and offers the slots. */
  async #startWorker(node: RunningNode, given: NodeConfig, options: ConfiguredNodeOptions): Promise<Started> {
    const { host } = this.process.system;
    // List all workers as peers, so that the library does not treat this node as the only member. That matches the
    // membership of the simulated actors.
    const peers = Object.fromEntries(this.membership.workers.map((worker) => [worker, given.listen]));
    const config = { ...given, node: host.node, peers };
    const calls = this.process.system.device(HandlerCalls);
    const functions = new Map<string, TaskFunction>();
    const part = await schedulerPart(config, functions, options.log);
    const done = (workId: number, result: WorkResult): void => {
      const checked = withoutStackFrames(checkedResult(result));
      if (this.process.isAlive) host.callActors(RESULT_DELAY_US, (actors) => actors.workDone(workId, checked));
    };
    // A new cluster refuses some features until its members have agreed on a version.
    await new Promise<void>((resolve) => {
      this.#attach(part.work!({ done, lamport: () => host.step() }), (record) => {
        part.observed?.(record);
        options.observed?.(record);
        if (schedulerObservation(record, 'version-reached')?.version === NEWEST_VERSION) resolve();
      });
    });
    this.isWorking = true;
    await askActor(node, RUNNER_ACTOR, { type: 'offer-slots', slots: config.slots });
    await part.started?.(node);
    return {
      functionsAdded() {
        for (const [name, work] of options.functions ?? []) functions.set(name, calls.tracking(name, work));
        part.functionsAdded?.();
      },
      stop: async () => {
        await part.handOver?.();
        part.endWork?.();
        this.isWorking = false;
      },
    };
  }

  #startClient(): Started {
    const ignore = (): void => undefined;
    this.#attach(noWork(ignore), ignore);
    return { functionsAdded: ignore, stop: () => Promise.resolve() };
  }

  #attach(work: WorkPort, observed: Receivers['observed']): void {
    this.#receivers = { work, observed, clients: this.#clients };
    this.onStarted();
  }

  /** A stub of `RunningNode` with only the members that the library uses in a simulation. */
  #localNode(): RunningNode {
    const node: Pick<RunningNode, 'connect' | 'deadLetterCounts'> = {
      connect: (answered, name) => this.#clients.connect(answered, name),
      deadLetterCounts: new Map(),
    };
    return node as RunningNode;
  }

  /** The stub for a client program. Its node has no scheduler, so the relay actor takes requests to a worker. */
  #relayedNode(): RunningNode {
    const connect: RunningNode['connect'] = (answered, name) => {
      const client = this.#clients.connect(answered, name);
      return {
        ...client,
        ask: (actor, request) =>
          actor === SCHEDULER_ACTOR
            ? client.ask(RELAY_ACTOR, { type: 'relay', request: request as never })
            : client.ask(actor, request),
      };
    };
    return { connect } as RunningNode;
  }
}

interface Started {
  functionsAdded(this: void): void;
  stop(): Promise<void>;
}

/**
 * Polls a run until it has ended. A client program cannot watch it, because it has no store, and its relay passes on
 * only requests and responses.
 */
async function pollThroughRelay(client: NodeClient, executionId: string): Promise<RunRecord | null> {
  for (let pauseMs = POLL_MIN_MS; !client.isClosed; pauseMs = Math.min(2 * pauseMs, POLL_MAX_MS)) {
    const reply = await client.ask({ type: 'show', executionId });
    const run = reply.ok && reply.result.type === 'shown' ? reply.result.execution : undefined;
    if (run === null || (run !== undefined && isTerminal(run.state))) return run;
    await sleep(pauseMs);
  }
  throw closedBefore(executionId);
}

/**
 * Answers the control requests of `run.heldBack()`. The status and the diagnosis are stubs, with only the fields that
 * it reads.
 */
async function askNode(node: RunningNode, client: SchedulerClient, request: ControlRequestBody): Promise<ControlReply> {
  const { verb, ...fields } = request;
  const reply = (result: object): ControlReply => ({ ok: true, result }) as ControlReply;
  if (verb === 'status') return reply({ type: 'status', version: NEWEST_VERSION, coordinator: 'raft' });
  if (verb === 'diagnose') return reply({ type: 'diagnosis', openBreakers: (await readOpenBreakers(node)) ?? [] });
  return client.ask({ type: verb, ...fields } as SchedulerRequest);
}

/**
 * Removes the stack from a failure. The failure is stored, so the fingerprint would otherwise depend on the folder and
 * the test runner.
 */
function withoutStackFrames(result: WorkResult): WorkResult {
  return result.ok ? result : { ...result, error: result.error.replace(/\n +at .*/g, '') };
}
