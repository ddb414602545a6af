/** An SQL session started or stopped waiting for a lock. A narrated run has these besides the socket records. */
export type LockRecord = {
  readonly type: 'database-wait' | 'database-wait-end';
  /** As in `SocketRecord`. */
  readonly connection: string;
  /** The connection that ended the wait. Absent after a deadlock or a timeout. */
  readonly holder?: string;
};
