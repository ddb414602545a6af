import type { CrashKind } from '../disk/index.js';
import type { DiskFaultStart } from './active-disk-faults.js';
import type { FaultPointRule } from './active-fault-points.js';
import type { LinkRule } from '../network/link-rule.js';

/**
 * The operations that a fault can perform on the simulated cluster. They take effect between two slices of virtual
 * time, never while a node is running. Nodes are given by index, and `by` is the name of the planned fault. If several
 * faults crash or pause the same node, it only comes back when all of them have ended.
 */
export interface WorldControl {
  crash(node: number, by: string, loss: CrashKind): void;
  /** The fault `by` stops keeping the node down. The node restarts once no fault keeps it down. */
  release(node: number, by: string): void;
  pause(node: number, by: string): void;
  unpause(node: number, by: string): void;
  addLinkRule(rule: LinkRule): void;
  removeLinkRules(name: string): void;
  /** Drops the messages that are currently in flight on these links. `isReset` also resets processes' sockets. */
  loseInFlight(name: string, links: DirectedLinks, isReset?: boolean): void;
  shiftWallClock(node: number, byUs: number): void;
  /** If several faults set a drift, the largest one applies. Drifts do not add up. */
  addClockRate(node: number, by: string, ppm: number): void;
  removeClockRate(node: number, by: string): void;
  /** Slows a node down by adding `turnUs` to every actor turn (handler call). The delays of several faults add up. */
  addTurnTime(node: number, by: string, turnUs: number): void;
  removeTurnTime(node: number, by: string): void;
  /**
   * Empties the disk of a node that is down. With `isRenewed`, its incarnation numbers continue instead of restarting
   * at 1.
   */
  wipeDisk(node: number, isRenewed: boolean): void;
  /** Sets the program for the node's next start. Undefined restores the program from the setup. */
  setProgram(node: number, program: string | undefined): void;
  addFaultPoint(node: number, name: string, rule: FaultPointRule): void;
  removeFaultPoint(node: number, name: string): void;
  /** Whether this node can go down without exceeding the fault budget. */
  mayTakeDown(node: number): boolean;
  isServer(node: number): boolean;
  /** The program that the node runs, or will run at its next start. */
  programOf(node: number): string;
  /**
   * A number in 0 .. span-1 that depends only on the seed, the fault's name, the occurrence and `RunHooks.saltAt`.
   * `span` must be below 2^21.
   */
  drawFor(name: string, occurrence: number, span: number): number;
  addDiskFault(node: number, name: string, faults: DiskFaultStart): void;
  removeDiskFault(node: number, name: string): void;
  /** It has no effect on a node that is not a database. */
  injectIntoDatabase(node: number, fault: DatabaseFault): void;
}

export interface StatementDelay {
  readonly statement?: string;
  readonly client?: string;
  readonly untilRepeated?: boolean;
}

export type DatabaseFault =
  | { readonly kind: 'delay'; readonly name: string; readonly delay: StatementDelay }
  | { readonly kind: 'end-delay'; readonly name: string }
  /** The node must be down. */
  | { readonly kind: 'failover'; readonly lagUs: number };

/** Acts on one end of a connection. With `limit`, that end reads nothing from `offset` on. */
export type ConnectionFault =
  | { readonly kind: 'limit'; readonly connection: string; readonly offset: number }
  | { readonly kind: 'reset'; readonly connection: string };

export interface ResolvedTarget {
  readonly nodes: readonly number[];
  readonly links: readonly DirectedLinks[];
}

export interface DirectedLinks {
  readonly from: readonly number[];
  readonly to: readonly number[];
}
