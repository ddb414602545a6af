import { inspect } from 'node:util';
import type { NodeId } from '../actor/address.js';
import type { NodeEvent } from './node-options.js';

/** The default of `NodeOptions.event`. It prints the events that need a person's attention. */
export function printEvent(node: NodeId, event: NodeEvent): void {
  const problem = describeProblem(event);
  if (problem !== undefined) print(node, problem);
}

/** The default of `NodeOptions.halted`. */
export function reportHalt(node: NodeId, reason: string): void {
  process.exitCode ||= 1;
  print(node, `the node has halted and must be restarted: ${reason}`);
}

function describeProblem(event: NodeEvent): string | undefined {
  switch (event.type) {
    case 'actor-failed':
      return `actor ${event.actor} failed: ${inspect(event.error)}`;
    case 'actor-warning':
      return `warning from actor ${event.actor}: ${event.warning}`;
    case 'work-not-cancelled':
      return `work ${event.workId} could not be cancelled: ${inspect(event.error)}`;
    case 'dead-letter':
      return `${event.message} from ${event.from} to ${event.to} was not delivered (${event.reason}) ${event.detail}`;
    case 'refused-by-peer':
      // Either end may have timed out, and a pause looks like a lost link.
      if (event.code === 'silent' || event.code === 'handshake-timeout')
        return `the connection to ${event.peer} timed out (${event.reason}); one of the two nodes may be paused or overloaded, or the network may be down`;
      return `${event.peer} refused the connection: ${event.reason}`;
    case 'message-dropped':
      // Messages to a peer that is down are dropped routinely.
      if (event.reason === 'queue-full' || event.reason === 'too-old') return undefined;
      return `${event.message} to ${event.peer} was dropped (${event.reason})`;
    case 'recording-ended':
      return `the recording has ended: ${event.reason}`;
    default:
      return undefined;
  }
}

function print(node: NodeId, text: string): void {
  // The text can quote a peer or a user's data, which must not control the terminal.
  const escaped = text.replaceAll(
    /[^\P{Cc}\n\t]/gu,
    (char) => `\\x${char.charCodeAt(0).toString(16).padStart(2, '0')}`,
  );
  process.stderr.write(`orrery: ${node}: ${escaped.trimEnd()}\n`);
}
