import type { NodeId } from '../../../runtime/actor/address.js';
import type { PlannedFault } from '../plan.js';

/** The types of activity, each with the verb that explanations put before its subject. */
export const ACTIVITY_VERBS = Object.freeze({
  'socket:connect': 'started to connect to',
  'socket:request': 'sent a request to',
  'socket:response': 'sent a response to',
  'socket:read': 'read data from',
  'socket:close': 'closed its connection to',
  'lock:wait': 'started to wait for a lock for',
  'file:call': 'prepared a system call for',
  'file:write': 'changed',
  'file:sync': 'started to sync',
  'timer:set': 'set a timer of',
  'timer:fire': 'ran a timer of',
  'timer:wake': 'ran its own code after a timeout of',
  'actor:start': 'started',
  'actor:write': 'decided to call',
});

export type ActivityType = keyof typeof ACTIVITY_VERBS;

/** Something that a process did, and at which a fault can be aimed. */
export interface Activity {
  readonly type: ActivityType;
  /** Tells different work apart, as in `api (POST /orders/*)`. Repetitions of the same work have the same subject. */
  readonly subject: string;
  /** The connection or file, as a hunt names it in a warning. */
  readonly resource?: string;
  /** The node at the other end of the socket. */
  readonly peer?: NodeId;
  /** The socket's connection, as in `api:32768->db:5432`. Both ends use the same string. */
  readonly connection?: string;
  /** For a write to another node: how many bytes this end had written before. */
  readonly offset?: number | undefined;
  /** Set if the write starts an HTTP/1 request. */
  readonly call?: Call | undefined;
  /** The name of the statement, if this is a request to a database. */
  readonly statement?: string | undefined;
  /** Set when a client reads. The connection then counts as idle until its next activity. */
  readonly isLast?: boolean;
  /** For `timer:set` and `timer:fire`: the timer's delay. */
  readonly delayUs?: number;
  /** For `timer:wake`: when the timer was set. */
  readonly setUs?: number;
  /** Only in a run that keeps its accesses: the first line of an HTTP message, or a file operation with its paths. */
  readonly text?: string | undefined;
  /** Only in such a run: on whose behalf a server calls another, or uses a file. */
  readonly sender?: Sender | undefined;
  /** For `file:call`: the paths of the operation. */
  readonly paths?: readonly string[];
}

/** A server's code that works for a request. */
export interface Sender {
  /** The connection on which the request arrived, and when its handler started. */
  readonly connection: string;
  readonly startUs: number;
  readonly step: number;
  /** The application's lines, innermost first. They are only known in a narrated run. */
  readonly frames: readonly { readonly place: string; readonly source: string }[];
}

/** When a program asked for a request. On a new connection, the request leaves later and can be overtaken. */
export interface Call {
  /** Increases with each call of the node. */
  readonly number: number;
  readonly atUs: number;
  /** If a timer made the call: how long before the call the timer was set. Otherwise 0. */
  readonly sleptUs: number;
}

export interface PlacedActivity extends Activity {
  readonly nodeIndex: number;
  /** This time is ahead of the node's clock if the process was blocked earlier in its step. */
  readonly atUs: number;
}

export function isActivityType(type: string): type is ActivityType {
  return Object.hasOwn(ACTIVITY_VERBS, type);
}

/** Random faults are not aimed at an activity that only shows that a process waits or has stopped waiting. */
export function isIgnoredByRandomFaults({ type }: Activity): boolean {
  return type === 'lock:wait' || type === 'socket:close' || type === 'timer:wake' || type === 'file:call';
}

/** Whether an activity starts the fault, and the fault ends by itself. */
export function isAimed({ at, forMs }: PlannedFault): boolean {
  return 'on' in at && isActivityType(at.on) && forMs !== undefined;
}

/** The part of a subject that names the operation. The same operation can go to several shards or peers. */
export function operationOf(subject: string): string {
  return /\(.*/.exec(subject)?.[0] ?? '';
}

/** Replaces the parts of a path that look like ids, so that `/orders/17` and `/orders/18` are the same subject. */
export function withoutIds(path: string): string {
  return path.replace(/[\w-]+/g, (word) => (/\d/.test(word) && !/^v\d$/.test(word) ? '*' : word));
}
