import { assert } from '../../../runtime/assert.js';
import type { Context, ReplyTo } from '../../../runtime/actor/context.js';
import type { PlainObject } from '../../../runtime/schema/data.js';
import { newLessor, type Lessor, type LessorOptions, type LessorContinuation } from '../../replicated-store/index.js';
import { emptyHub, type StoreLimits } from '../../store/index.js';
import { defaultServerOptions, type WatchOptions, type WatchServer } from '../server/state.js';
import type { ServerMessage, ServerMessageOf } from './server-messages.js';

/** The options of a replicated store server. They must be the same on all servers. */
export interface ReplicaOptions extends PlainObject, WatchOptions, LessorOptions {
  readonly limits: Partial<StoreLimits>;
}

const { snapshotEvery: _snapshots, ...singleDefaults } = defaultServerOptions;
export const replicaDefaults: Omit<ReplicaOptions, 'extendMs' | 'raftTimeoutMs'> = Object.freeze(singleDefaults);

/** The state of a replicated store server. None of it is durable; the local Raft replica holds the durable state. */
export interface ReplicaServer extends WatchServer, Lessor {
  readonly options: ReplicaOptions;
  readonly store: Lessor['store'];
  /** New watches that start "from now on" and are waiting for a linearizable read of the current revision. */
  readonly asking: Set<string>;
}

export type ReplicaContext = Context<ServerMessage>;

/** Describes what to do when Raft responds to a request. It is stored in actor state, so it must be plain data. */
export type Continuation =
  | LessorContinuation
  | {
      readonly for: 'execute';
      readonly replyTo: ReplyTo;
      readonly requestId: string;
      readonly kind: string;
      readonly applied: number;
    }
  | { readonly for: 'read'; readonly replyTo: ReplyTo; readonly readId: string }
  | { readonly for: 'leases'; readonly replyTo: ReplyTo; readonly readId: string }
  | {
      readonly for: 'time-to-live';
      readonly replyTo: ReplyTo;
      readonly readId: string;
      readonly leaseId: string;
      readonly term: number;
    }
  | {
      readonly for: 'watch';
      readonly session: string;
      readonly watch: ServerMessageOf<'store-watch'>['watches'][number];
    };

export function newReplicaServer(options: ReplicaOptions): ReplicaServer {
  const { checkpointEveryMs, extendMs, raftTimeoutMs, maxEventsPerBatch } = options;
  const isPositive = checkpointEveryMs > 0 && raftTimeoutMs > 0 && maxEventsPerBatch > 0 && extendMs >= 0;
  assert(
    isPositive,
    'checkpointEveryMs, raftTimeoutMs and maxEventsPerBatch must be positive, and extendMs must not be negative',
  );
  return {
    ...newLessor(options, options.limits),
    hub: emptyHub(),
    sessions: new Map(),
    asking: new Set(),
  };
}
