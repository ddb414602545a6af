import { ActorNode, type ActorNodeOptions } from './actor-node.js';
import { firstInFirstOut } from './run-queue.js';
import { writeAheadLog } from '../storage/index.js';
import type { StorageFactory } from '../storage/storage.js';
import type { Isolation } from './turn.js';

/** A node's startup settings, excluding its actors and its disk. */
export interface StartSettings {
  readonly node: string;
  readonly isolation: Isolation;
  readonly stepsBefore: number;
  readonly lamport: number;
  /** Absent in a recording of release 0.5.0. */
  readonly idTag?: string | undefined;
}

export interface Deployment
  extends
    StartSettings,
    Pick<ActorNodeOptions, 'yieldsAfterTurns' | 'actors' | 'ports' | 'beforeTurn' | 'afterTurn' | 'making'> {
  /**
   * Checks whether the write-ahead log was lost or replaced, and returns an error message if so. `incarnation` is the
   * number of node starts that the log has recorded.
   */
  readonly findLoss: (incarnation: number) => string | undefined;
}

/** A node's entry points, apart from its disk callbacks. */
export type NodeEntrance = Pick<ActorNode, 'start' | 'receive' | 'timerFired' | 'workDone' | 'stop'>;

/** Assembles a node with its production settings. Replaying a recorded node uses this function too. */
export function deployedNode({ lamport, findLoss, ...options }: Deployment): ActorNode {
  const storage: StorageFactory = (events) =>
    writeAheadLog(options.ports.disk)({
      ...events,
      recovered(found) {
        const loss = findLoss(found.incarnation);
        if (loss === undefined) events.recovered(found);
        else events.failed(loss);
      },
    });
  const node = new ActorNode({ ...options, storage, pick: firstInFirstOut, checkIncoming: true });
  node.lamport = lamport;
  return node;
}
