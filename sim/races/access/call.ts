import type { Moment } from './access.js';
import type { Attribution, Origin, SettledRecord, TableUse } from './records.js';
import type { Exchange } from './wire/exchange.js';

/** A request to a database and its reply, with when they happened and who asked. It is the raw form of an access. */
export interface Call {
  readonly connection: {
    /** For example `api:32768->db:5432`. */
    readonly name: string;
    readonly node: string;
    readonly database: string;
    readonly session: string;
    readonly ended: Moment | undefined;
  };
  readonly exchange: Exchange & Required<Pick<Exchange, 'request'>>;
  readonly offset: number;
  /** The socket write that carried the start of the request. */
  readonly write: Transfer;
  readonly sent: Moment;
  readonly started: Moment | undefined;
  readonly reply: { readonly offset: number; readonly sent: Moment; readonly received?: Moment } | undefined;
  /** Set if it waited for a lock. */
  readonly wait: { readonly holder?: string | undefined } | undefined;
  /** The tables that MariaDB has opened for it. */
  readonly tables: readonly TableUse[];
  origin: Origin;
  /**
   * The ids of the read and of the promise that delivered its reply. Code whose `Origin.after` is one of them has awaited this
   * call.
   */
  readonly replyIds: number[];
}

/** One read or write of a socket. */
export interface Transfer extends Attribution {
  /** The offset at which it ended. */
  readonly end: number;
  readonly moment: Moment;
  /** The promises that the driver settled while it handled this read. */
  readonly settled: SettledRecord[];
}
