import type { AnyActorDefinition, Handlers } from '../../runtime/actor/actor.js';
import { localEdgeOf, nodeOf } from '../../runtime/actor/address.js';
import type { Context } from '../../runtime/actor/context.js';
import type { ObservedRecord } from '../../runtime/actor/observation.js';
import type { NodePorts } from '../../runtime/ports.js';
import type { MessageOf } from '../../runtime/schema/schema.js';
import { isTerminal, schedulerObservation, type WorkInput } from '../../scheduler/index.js';
import { Inbox } from '../../sim/process/kernel-node/inbox.js';
import type { SimulatedMachine } from '../../sim/process/machine.js';
import { PROCESS_ACTOR } from '../../sim/process-nodes.js';
import type { Embedding, MachineHost } from '../../sim/world/host/machine.js';
import { SimulatedLibrary } from './library.js';
import { ApplicationMessages, READY_MS, type SubmitRun } from './messages.js';
import { SimulatedHost, type ActorOutput, type Membership } from './simulated-host.js';

type ApplicationMessage = MessageOf<typeof ApplicationMessages>;
type ApplicationContext = Context<ApplicationMessage>;

/**
 * After the application has failed, its whole node reboots this much later. That is just before the simulator would
 * restart only the process.
 */
const REBOOT_US = 999_000;

/** The observations that the library reads. Only these are passed to the process, because each one costs a step. */
const LIBRARY_READS: ReadonlySet<string> = new Set([
  'actor-restarted',
  'attempt-preempted',
  'attempt-refused',
  'attempt-reported',
  'attempt-snoozed',
  'execution-reaped',
  'execution-taken-back',
  'executor-missing',
  'handler-missing',
  'version-reached',
]);

/**
 * Connects one incarnation of a node's actors to the application in the node's process. The actors' work, replies and
 * observations wait in a queue until the application has started its scheduler.
 */
class NodeEdge implements Embedding {
  readonly packages = new Map([['orrery/tasks', (): object => this.#loadLibrary()]]);
  readonly #machine: SimulatedMachine;
  readonly #inbox: Inbox;
  /** The outputs from before the application has started its scheduler. */
  readonly #early: { readonly cause: string; readonly output: ActorOutput }[] = [];
  #library: SimulatedLibrary | undefined;
  #scheduler: SimulatedHost | undefined;

  constructor(
    private readonly host: MachineHost,
    private readonly membership: Membership,
    private readonly restarts: boolean,
  ) {
    this.#machine = host.machine as SimulatedMachine;
    this.#inbox = new Inbox(this.#machine);
  }

  /**
   * Diverts the outputs of the actors that are meant for the application into the queue: work to start or abort,
   * replies to its requests, and the observations that the library reads.
   */
  wrapPorts(ports: NodePorts): NodePorts {
    const isLocal = (address: string): boolean => nodeOf(address) === localEdgeOf(this.host.node);
    return {
      ...ports,
      work: {
        start: (workId, kind, input) => {
          const { attempt, executionId } = input as unknown as WorkInput;
          const label = `attempt ${attempt} of ${executionId}`;
          this.#post(label, ({ work }) => {
            const origins = this.#machine.process?.origins;
            origins?.enterJob(label);
            work.start(workId, kind, input);
            origins?.leave();
          });
        },
        cancel: (workId) => this.#post('an attempt is aborted', ({ work }) => work.cancel(workId)),
        abort: (workId) => this.#post('an attempt is aborted', ({ work }) => work.abort?.(workId)),
      },
      network: {
        send: (envelope) =>
          isLocal(envelope.to)
            ? this.#post('scheduler reply', ({ clients }) => clients.take(envelope))
            : ports.network.send(envelope),
      },
      deadLetter: (letter) =>
        isLocal(letter.from)
          ? this.#post('scheduler reply', ({ clients }) => clients.returnToSender(letter))
          : ports.deadLetter?.(letter),
      observe: (record) => {
        ports.observe(record);
        if (record.actor === PROCESS_ACTOR) this.#noticeExit(record);
        else if (isForLibrary(record)) this.#post('scheduler event', ({ observed }) => observed(record));
      },
    };
  }

  passOutput(context: ApplicationContext): void {
    this.#machine.receive(context, () => this.#inbox.passOldest());
  }

  submit(context: ApplicationContext, request: SubmitRun): void {
    this.#machine.receive(context, () => {
      this.#machine.process?.run(`submission ${request.id}`, () => void this.#library?.submit(request));
    });
  }

  #loadLibrary(): object {
    const process = this.#machine.process!;
    const scheduler = new SimulatedHost(process, this.membership, () => this.#attach(scheduler));
    this.#library = new SimulatedLibrary(process, scheduler);
    return this.#library.exports;
  }

  #attach(scheduler: SimulatedHost): void {
    this.#scheduler = scheduler;
    for (const { cause, output } of this.#early.splice(0)) this.#post(cause, output);
  }

  /** Queues an output. `cause` labels the process's turn that will handle it. */
  #post(cause: string, output: ActorOutput): void {
    const scheduler = this.#scheduler;
    if (scheduler === undefined) this.#early.push({ cause, output });
    else this.#inbox.post(cause, () => scheduler.receive(output));
  }

  /**
   * On a real machine, the actors run in the application's process and end with it. So a failed process reboots its
   * node, if restarts are allowed. A clean exit with a running scheduler fails the seed.
   */
  #noticeExit({ observation }: ObservedRecord): void {
    if (observation.type !== 'process-exited') return;
    if (observation['code'] !== 0) {
      if (this.restarts) this.host.callActors(REBOOT_US, () => this.host.reboot());
    } else if (this.#scheduler?.isWorking === true) {
      this.host.fail('process-failed', 'the application exited while its scheduler was running; await close() first');
    }
  }
}

function isForLibrary(record: ObservedRecord): boolean {
  const changed = schedulerObservation(record, 'execution-changed');
  return changed === undefined ? LIBRARY_READS.has(record.observation.type) : isTerminal(changed.state);
}

/** Extends the actor that runs a node's process. It is called at each start of the node. */
export function bindApplication(
  host: MachineHost,
  plain: AnyActorDefinition,
  membership: Membership,
  restarts: boolean,
): AnyActorDefinition {
  const edge = new NodeEdge(host, membership, restarts);
  host.embedding = edge;
  let startProcess: (context: ApplicationContext) => void;
  const on: Partial<Handlers<null, ApplicationMessage>> = {
    'from-actors': (context) => edge.passOutput(context),
    'submit-run': (context, _state, request) => edge.submit(context, request),
    'start-client': (context) => startProcess(context),
  };
  return {
    ...plain,
    messages: ApplicationMessages,
    on: { ...plain.on, ...on },
    start(context: ApplicationContext, state, params) {
      startProcess = (current) => plain.start?.(current, state, params);
      if (membership.isWorker) startProcess(context);
      else context.setTimer('start', READY_MS, { type: 'start-client' });
    },
  };
}
