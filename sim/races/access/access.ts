// What a run did to its databases. The search for races, their explanation and the check against serial orders share this model.
import type { NodeId } from '../../../runtime/actor/address.js';
import type { StepAddress } from '../../../runtime/actor/envelope.js';

/** Plain data, so it can be sent to another thread. */
export interface AccessLog {
  /** In the order in which they were sent. A driver's own requests, such as a login, are left out. */
  readonly accesses: readonly Access[];
  /** In the order in which they started. Includes HTTP requests without any access. */
  readonly works: readonly Work[];
  readonly sessions: readonly DatabaseSession[];
  /** The SQL nodes whose schema could not be read. All their statements conflict. */
  readonly unreadSchemas?: readonly NodeId[];
}

/** The log of a run without a database. */
export const NO_ACCESSES: AccessLog = Object.freeze({ accesses: [], works: [], sessions: [] });

export interface Moment {
  readonly step: StepAddress;
  readonly atUs: number;
  /** Orders the moments of a run, also within a step. The statements of one pipeline can share a value. */
  readonly order: number;
}

/** An absent moment has not happened yet, so it comes after every moment of the run. */
export function isBefore(a: Moment | undefined, b: Moment | undefined): boolean {
  return a !== undefined && (b === undefined || a.order < b.order);
}

/** A request, a job that was taken from a queue, or a chain of background statements that await each other. */
export interface Work {
  /** The same in runs with other interleavings, such as `client POST /orders #2`. */
  readonly id: string;
  readonly kind: 'request' | 'job' | 'background';
  /** For example `POST /orders/7`, `job from emails` or `background work`. */
  readonly label: string;
  readonly node: NodeId;
  /** For a request: the connection on which it arrived, such as `client:32768->api:80`. */
  readonly connection?: string;
  /** For a request that another server sent: the request that that server was working for, if any. */
  readonly parent?: Work;
  readonly started: Moment;
  /** For a request: the last write of its response. Accesses that it did not await can come later. */
  readonly ended?: Moment;
  /** Set if it waited for a connection of a pool of `pg` or mysql2 until the end of the run, or until the pool's timeout. */
  readonly waitsForPool?: { readonly since: Moment; readonly caller?: Caller };
}

export interface DatabaseSession {
  /** The client's node and the number of its connection, such as `api#2`. */
  readonly id: string;
  readonly database: NodeId;
  readonly opened: Moment;
  /** When either side first closed the connection or saw it fail. */
  readonly ended?: Moment;
  /** Set if more than 256 MiB passed in one direction. The log lacks the statements after that point. */
  readonly isCut?: true;
}

/** A line of the application as `file:line`, and the step in which it ran. */
export interface Caller {
  readonly place: string;
  readonly step: StepAddress;
}

/** An SQL statement or a Redis command. */
export interface Access {
  /** The same in runs with other interleavings: the work, the shape, and how often the work has used that shape. */
  readonly id: string;
  readonly work: Work;
  /** Set if `work` may be the wrong request, because a queue in memory may have sent the access for another one. */
  readonly mayBeQueued?: true;
  readonly database: NodeId;
  readonly session: string;
  /** For example `api:32768->db:5432`. */
  readonly connection: string;
  /** The position of its first byte among all bytes that the client wrote to the connection. */
  readonly offset: number;
  /** One line for display, with the parameters. */
  readonly text: string;
  /** The text without parameters, literals and ids, such as `SELECT n FROM items WHERE id = ?`. */
  readonly shape: string;
  /** Only known in a narrated run. */
  readonly caller?: Caller;
  readonly sent: Moment;
  /** Absent if the server never read it. */
  readonly started?: Moment;
  /** Set if it waited for a lock. `holder` is a session. */
  readonly wait?: { readonly holder?: string };
  readonly reply?: Reply;
  /** Set from `BEGIN` or `MULTI` up to and including the access that ends the transaction. */
  readonly transaction?: Transaction;
  /**
   * The data that it may have used. `COMMIT` repeats the writes and locks of its transaction, and `ROLLBACK` repeats the locks.
   * `EXEC` has the touches of the commands that it ran.
   */
  readonly touches: readonly Touch[];
  /** Set if it may call `random()` or `RAND()`, also through a function, a trigger or a default. */
  readonly isRandom?: true;
  /** Only for MySQL. Set if it reads from a snapshot, which the first such access of its transaction takes. */
  readonly readsSnapshot?: true;
  /** Only for MySQL. Set if others see what it commits as soon as it starts, while its reply still waits for the disk. */
  readonly commitsAtStart?: true;
  /** Set if it gave a Redis key a lifetime, which counts from `started`. */
  readonly expiry?: { readonly key: string; readonly afterMs: number };
  /** What it may have changed in its session, also through a function or trigger. */
  readonly sessionChanges?: readonly SessionChange[];
  /** The first function that it calls directly and that may change data. */
  readonly writingFunction?: string;
}

/** The name of the setting that says which numbered database a connection to Redis uses. */
export const REDIS_DATABASE = 'SELECT';

/** A change of a session that may outlast its statement. `lock` and `unlock` concern advisory locks, and `unknown` may be any change. */
export interface SessionChange {
  readonly kind: 'set' | 'lock' | 'unlock' | 'unknown';
  /** Such as `SET role`, or `SELECT` for the database in Redis. Unset if the name is computed. For `unknown`, it is a guess. */
  readonly name?: string;
  /** Only for Redis. */
  readonly value?: string;
}

/** When the server read the access. If it never did, when the client sent it. */
export function startOf({ started, sent }: Access): Moment {
  return started ?? sent;
}

export interface Reply {
  readonly text: string;
  /** PostgreSQL's SQLSTATE, MySQL's error number, or the first word of a Redis error. */
  readonly errorCode?: string;
  /** Whether it found or changed no row, or is nil or an empty list. */
  readonly isEmpty: boolean;
  /** The checksum covers the whole result, whereas `text` is cut. */
  readonly checksum: number;
  /** The position of its first byte among all bytes that the server wrote to the connection. */
  readonly offset: number;
  readonly sent: Moment;
  /** Absent if the client never read it. */
  readonly received?: Moment;
}

/** The codes of the errors that concurrent transactions cause, in PostgreSQL and then in MySQL. */
export const ERROR_CODES: Readonly<Record<'deadlock' | 'timeout' | 'serialization', readonly (string | undefined)[]>> =
  Object.freeze({
    deadlock: ['40P01', '1213'],
    timeout: ['55P03', '57014', '1205', '1969'],
    serialization: ['40001', '1020'],
  });

export function isDeadlock(reply: { readonly errorCode?: string | undefined } | undefined): boolean {
  return ERROR_CODES.deadlock.includes(reply?.errorCode);
}

export interface Transaction {
  /** The ids of the accesses that start and end it. */
  readonly first: string;
  readonly last?: string;
  /** It is `open` if the server neither reported an end nor lost the session before the last access. */
  readonly outcome: 'committed' | 'rolled-back' | 'open';
}

/** Some data that an access may have used. All touches of an access are its *footprint*. */
export interface Touch {
  /** A `lock` is an advisory lock. `anything` stands for a statement that could not be analysed. */
  readonly kind: 'table' | 'key' | 'channel' | 'lock' | 'setting' | 'anything';
  /** A table has its schema, unless that is `public`. */
  readonly name: string;
  /** Whether it covers all names that start with `name`. */
  readonly isPrefix?: true;
  /**
   * Two inserts commute, and so do two increments. `lock` and `share` are exclusive and shared locks, which a plain read
   * ignores. An insert also has a `share` touch for each unique key that it checks. Listening reads a channel, and notifying
   * writes it.
   */
  readonly mode: 'read' | 'write' | 'insert' | 'increment' | 'lock' | 'share';
  /** Only the rows in which each of these columns has one of the values. The fields of a Redis hash count as rows. */
  readonly rows?: Rows;
  /** Only these columns. A write without them can add or remove rows. */
  readonly columns?: readonly string[];
}

export type Rows = Readonly<Record<string, readonly string[]>>;
