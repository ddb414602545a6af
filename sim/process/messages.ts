import { combineMessages, messages, t, type MessageOf } from '../../runtime/schema/schema.js';
import { TcpSegments } from '../network/tcp-segments.js';

const Inputs = messages('process', {
  signal: { signal: t.string },
  message: { value: t.plain },
});

/**
 * A message that a workload item or an actor can send to `<node>/process`. `signal` delivers a signal such as
 * `SIGTERM`. `message` emits the value as `process.on('message')`.
 */
export type ProcessMessage = MessageOf<typeof Inputs>;

/** The requests for the client of `simulateServers`. They are kept, because one may arrive while the client is loading. */
export interface ClientWorkload {
  readonly count: number;
  readonly received: unknown[];
}

const Timers = messages('process', {
  /** Runs the process's next callback. */
  callback: {},
  /** Runs the operating system's next callback, such as a retransmission or the restart of the process. */
  system: {},
  /** Passes the oldest waiting output of the node's actors to the process. */
  'from-actors': {},
});

export const ProcessMessages = combineMessages('process', Inputs, Timers, TcpSegments);

/** How to start a process. These are the parameters of its actor. */
export type ProcessParams = {
  /** The `file:` URL or the absolute path of the main module. */
  readonly module: string;
  readonly env: Readonly<Record<string, string>>;
  readonly args: readonly string[];
  readonly restart: boolean;
  /** The project's folder, if it is not the package of the main module. */
  readonly project?: string;
  readonly hiddenFiles?: readonly string[];
  readonly extraFiles?: readonly string[];
  readonly replaceModules?: Readonly<Record<string, string>>;
};
