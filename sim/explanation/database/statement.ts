import type { StepAddress } from '../../../runtime/actor/envelope.js';

/** An SQL statement or a Redis command, from the application's call to the reply. */
export interface Statement {
  /** The client's node and the number of its connection, such as `api#2`. */
  readonly session: string;
  readonly server: string;
  /** With its parameters. */
  readonly text: string;
  /** The application's line that issued it, and the step in which that line ran. */
  readonly caller?: { readonly place: string; readonly step: StepAddress } | undefined;
  readonly sentAt: StepAddress;
  /** Undefined if the server never read it. */
  readonly arrivedAt: StepAddress | undefined;
  /** Set if it waited for a lock. `holder` is the session that released the lock, if any did. */
  readonly wait?: { readonly holder: string | undefined };
  readonly reply?: {
    readonly text: string;
    readonly isError: boolean;
    readonly confirmsWrite: boolean;
    readonly sentAt: StepAddress;
    /** Undefined if the client never read it. */
    readonly receivedAt: StepAddress | undefined;
  };
}

export function describeWait({ holder }: NonNullable<Statement['wait']>): string {
  return `waits for a lock${holder === undefined ? '' : ` that ${holder} holds`}`;
}

export function describeOutcome({ arrivedAt, reply, server }: Statement): string {
  if (reply === undefined) return arrivedAt === undefined ? `→ (not received by ${server})` : '→ (no reply)';
  return `→ ${reply.text}${reply.receivedAt === undefined ? ' (not received)' : ''}`;
}
