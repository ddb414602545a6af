// The records that sockets add to a narrated run. Explanations show them.

import type { RanLine } from '../../world/host/machine.js';

/** Something that a program did with a socket, or learned from it. */
export type SocketRecord = {
  readonly type: 'process-socket';
  /** `connect` starts a connection, `end` half-closes it, and `peer-end` is the end of the incoming stream. */
  readonly event: 'connect' | 'open' | 'write' | 'read' | 'end' | 'peer-end' | 'close' | 'error';
  /** The client and the server, as in `n2:32768->n1:80`. Both sides use the same string. */
  readonly connection: string;
  readonly side: 'client' | 'server';
  /** The payload of a `write` or a `read`. */
  readonly bytes?: Uint8Array;
  /** The code of an `error`, such as `ECONNRESET`. */
  readonly code?: string;
  /** The lines of packages that wrote to the socket or closed it. */
  readonly packageLines?: readonly RanLine[];
};

export type ListeningRecord = {
  readonly type: 'process-listening';
  /** For example `[::]:80`, `127.0.0.1:3000` or a path. */
  readonly address: string;
};
