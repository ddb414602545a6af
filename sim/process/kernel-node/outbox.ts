import { actorPathOf, nodeOf, type NodeId } from '../../../runtime/actor/address.js';
import type { Envelope } from '../../../runtime/actor/envelope.js';
import { withoutIds } from '../../faults/aiming/activity.js';
import type { OperatingSystem } from '../process.js';

/** The fields that tell the requests of `raftClient` and `coordinatorClient` apart. */
interface Request {
  readonly type: string;
  readonly command?: { readonly name?: unknown } | null;
  readonly then?: readonly { readonly kind?: unknown; readonly leaseId?: unknown }[];
}

/**
 * Takes a process's messages to its actors and its peers. Faults start only between two windows, so a write waits for the
 * end of its window. A fault can then come after the process has decided to write, and before the write leaves.
 */
export class Outbox {
  /** A write, and the messages behind it. */
  readonly #waiting: Envelope[] = [];

  constructor(
    private readonly system: OperatingSystem,
    private readonly deliver: (envelope: Envelope) => void,
  ) {}

  /** Call it in a turn of the process. */
  send(envelope: Envelope): void {
    const { system } = this;
    const { host } = system;
    const subject = subjectOfWrite(envelope, host.node);
    if (subject !== undefined) system.report({ type: 'actor:write', subject });
    system.whenUnblocked(() => {
      if (subject === undefined && this.#waiting.length === 0) return this.deliver(envelope);
      if (this.#waiting.push(envelope) > 1) return;
      host.callActors(host.lookAheadUs - (host.timeAfterUs(0) % host.lookAheadUs), () => this.flush());
    });
  }

  flush(): void {
    for (const envelope of this.#waiting.splice(0)) this.deliver(envelope);
  }
}

/** A write is a Raft command, a change to the coordinator's store, or any message to another node. */
function subjectOfWrite({ to, message }: Envelope, node: NodeId): string | undefined {
  const { type, command, then } = message as Request;
  const subjectOf = (what: string): string => `${withoutIds(actorPathOf(to))} (${what})`;
  if (type === 'propose') return subjectOf(typeof command?.name === 'string' ? command.name : type);
  const operation = type === 'txn' ? then?.[0] : undefined;
  // A key with a lease is how a node asks for a lock, which it does not hold yet.
  if (typeof operation?.kind === 'string' && !operation.leaseId) return subjectOf(operation.kind);
  return nodeOf(to) === node ? undefined : `${nodeOf(to)}/${subjectOf(type)}`;
}
