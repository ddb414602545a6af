import { assert } from '../../../runtime/assert.js';
import { formatDuration } from '../../../terminal/output.js';
import { itemAt } from '../../required.js';
import type { Cluster } from '../cluster/cluster.js';
import type { MachineFaults } from '../cluster/in-node/messages.js';
import type { FaultKind } from './options.js';

interface Target {
  readonly cluster: Cluster;
  readonly node: string;
  readonly others: readonly string[];
  /** Selects the form and severity of the fault, from 0 to 999. */
  readonly variant: number;
}

/** A fault that has been injected and not yet undone. */
interface InjectedFault {
  /** A description that follows the node's name, such as "is killed". */
  readonly what: string;
  undo(): void | Promise<void>;
}

const SYNC_DELAYS_MS = Object.freeze([50, 300, 1000, 3000]);
const CLOCK_OFFSETS_MS = Object.freeze([-3_600_000, -60_000, -2000, 2000, 60_000, 3_600_000]);

/** The faults of `orrery chaos`. Each function injects one kind into a real node, and returns how to undo it. */
export const FAULTS: Readonly<Record<FaultKind, (target: Target) => InjectedFault | Promise<InjectedFault>>> =
  Object.freeze({
    async kill({ cluster, node }) {
      await cluster.end(node, 'SIGKILL');
      return { what: 'is killed', undo: () => cluster.start(node) };
    },
    pause({ cluster, node }) {
      cluster.signal(node, 'SIGSTOP');
      return { what: 'is paused', undo: () => cluster.signal(node, 'SIGCONT') };
    },
    async partition({ cluster, node, others, variant }) {
      assert(cluster.network !== undefined, 'a partition requires network namespaces');
      // Two partitions in three isolate the node. The others cut a single link.
      const far = variant < 667 ? others : [pick(others, variant)];
      return { what: `is cut off from ${far.join(', ')}`, undo: await cluster.network.partition(node, far) };
    },
    'slow-disk'(target) {
      const syncDelayMs = pick(SYNC_DELAYS_MS, target.variant);
      return impair(target, { syncDelayMs }, `takes ${formatDuration(syncDelayMs)} longer for each sync`);
    },
    'full-disk'(target) {
      const { cluster, node } = target;
      // A node halts when it cannot write, so undoing this fault restarts the node.
      cluster.expectEnd(node);
      const undo = (): Promise<void> => cluster.end(node, 'SIGKILL').then(() => cluster.start(node));
      return { ...impair(target, { isDiskFull: true }, 'has a full disk'), undo };
    },
    clock(target) {
      const clockOffsetMs = pick(CLOCK_OFFSETS_MS, target.variant);
      const offset = `${formatDuration(Math.abs(clockOffsetMs))} ${clockOffsetMs < 0 ? 'behind' : 'ahead'}`;
      return impair(target, { clockOffsetMs }, `has a clock that is ${offset}`);
    },
  });

function impair({ cluster, node }: Target, faults: MachineFaults, what: string): InjectedFault {
  cluster.tell(node, { type: 'machine-faults', faults });
  return { what, undo: () => cluster.tell(node, { type: 'machine-faults', faults: {} }) };
}

function pick<T>(choices: readonly T[], variant: number): T {
  return itemAt(choices, variant % choices.length);
}
