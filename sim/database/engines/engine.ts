import type { Buffer } from 'node:buffer';
import type { DatabaseParams, Settings } from '../params.js';

/** The data folder as a server sees it. See `DATA_FD` in `native/lockstep.h`. */
export const DATA_PATH = '/proc/self/fd/20';

/** Sends bytes, and waits until `parse` makes a result of all that the server has sent since. */
export type Channel = <T extends object>(request: Buffer, parse: (received: Buffer) => T | undefined) => T;

/** A synchronous client, for `init` and for queries of the final state. It throws `ServerError`. */
export interface Client {
  query(statement: string, values: readonly (string | null)[]): unknown;
}

/** Follows the bytes of one connection. Simulated TLS is not encrypted, so the server must not learn of it. */
export interface Wire {
  /** Whether the server waits for the client's next statement. In PostgreSQL, no transaction may be open. */
  readonly isIdle: boolean;
  /** Returns the bytes for the server, and any that answer the client in its place. */
  fromClient(bytes: string): { readonly input: string; readonly reply?: string };
  toClient(bytes: string): string;
}

/** What only the SQL servers have. */
export interface SqlEngine {
  /** Creates the user and the database of `params` in an empty server. */
  createDatabase(channel: Channel, params: DatabaseParams): void;
  /** The variables from which the server's own tools take their connection. */
  commandVariables(params: DatabaseParams, host: string, port: number): Record<string, string>;
  /** The server's id of a session, if these bytes are its first output. */
  sessionIdIn(bytes: string): number | undefined;
  /** Lists each waiting session as `pid`, with a `holder` that blocks it. */
  readonly lockHoldersQuery: string;
  /** Whether this output completes a login or a request. */
  endsReply(bytes: string): boolean;
  /** @param statement The name of the statement that this output answers. */
  mayChangeSchema(bytes: string, statement: string | undefined): boolean;
  wire(): Wire;
}

/** What differs between the servers. */
export interface Engine {
  readonly name: string;
  /** The environment variable that can name the server program. */
  readonly variable: string;
  /** The name of the package in Debian. */
  readonly packageName: string;
  /** Whether conda-forge has the package too. */
  readonly isInConda: boolean;
  readonly programNames: readonly string[];
  readonly oldestMajor: number;
  /** The file of `native/` that is preloaded into the server. */
  readonly library: string;
  readonly sql?: SqlEngine;
  /** Where to look for the program besides `PATH`. */
  usualFolders(): readonly string[];
  /** Matches the settings that would let the server out of its folder, or out of lockstep. */
  readonly reservedSettings: RegExp;
  readonly keepAliveSetting: string;
  /** The path of the server's socket in its data folder. */
  readonly socket: string;
  /** A glob that matches the files of the write-ahead log. */
  readonly logPattern: string;
  /** Writes to disk what a replica would have in memory, and exits. */
  readonly saveCommand?: string;
  readonly exampleQuery: string;
  /** Fills the empty data folder before the server's first start. */
  createData?(binary: string, folder: string): void;
  /** Creates the server's own tables after its first start. */
  bootstrap?(channel: Channel, binary: string): void;
  commandLine(settings: Settings, installation: Installation): readonly string[];
  connect(channel: Channel, params: DatabaseParams): Client;
  /** @param statement The name of the session's latest statement. */
  refusesLogin(reply: string, statement: string | undefined): boolean;
  loginAdvice(params: DatabaseParams): string;
  /** Explains a loss of data that these settings allow. The text follows the node's name. */
  crashAdvice?(settings: Settings): string | undefined;
  encodeParameter(value: unknown): string | null;
  /** For the self-test: waits 10 s, then returns the server's clock and a value from each source of randomness. */
  probe(client: Client): { readonly wallSeconds: number; readonly randoms: readonly unknown[] };
  /** A table that `probe` writes, if the server must report that. */
  readonly probedTable?: string;
  /** Removes the real machine's figures from the server's output. */
  filterOutput(bytes: string): string;
  /** Whether the timers of an idle server may be skipped, provided that no session waits for them. */
  maySkipTimers(settings: Settings): boolean;
  /** Whether a session may get output from a timer after it has sent the statement with this name. */
  waitsForTimers(statement: string): boolean;
}

/** A server program on this machine. */
export interface Installation {
  readonly engine: Engine;
  readonly binary: string;
  /** For example `PostgreSQL 15.18`. */
  readonly version: string;
  readonly major: number;
}
