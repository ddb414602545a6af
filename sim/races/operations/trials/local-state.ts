// Notices what a trial changes on the servers themselves: the state of their actors, and their files. Orrery cannot restore
// these. `../local-writes.ts` decides which of them fail the test.
import { hash } from 'node:crypto';
import { inspect } from 'node:util';
import { actorPathOf, localEdgeOf, nodeOf } from '../../../../runtime/actor/address.js';
import type { Envelope } from '../../../../runtime/actor/envelope.js';
import { firstOf, groupBy } from '../../../../runtime/collections/lists.js';
import { withoutIds } from '../../../faults/aiming/activity.js';
import { PROCESS_ACTOR } from '../../../process-nodes.js';
import { FileSystem, type ChangeListener } from '../../../process/fs/file-system.js';
import { Directory, File, type Inode } from '../../../process/fs/inodes.js';
import { SimulatedMachine } from '../../../process/machine.js';
import { shortPath } from '../../../process/modules/source-places.js';
import type { NodePlan } from '../../../scenario.js';
import { MOMENTS_AND_UUIDS } from '../../changes/change-log.js';
import type { SteeredRun } from './steered-run.js';

export interface LocalWrite {
  /** For example `api/counter` or `api:/tmp/orders.json`. */
  readonly name: string;
  /** Whether the trial may have caused it even if idle servers make this write too. */
  readonly isPrompted: boolean;
  /** For a file that still exists: a digest of its contents, without times and UUIDs. */
  readonly digest?: string | undefined;
}

/** The seconds or milliseconds of the years in which runs take place. */
const EPOCH_TIME = /\b1[6-9]\d{8}(\d{3})?\b/g;
const IN_FULL = { depth: null, maxArrayLength: null, maxStringLength: null, breakLength: Infinity };

/** Follows one server through one trial. */
export class LocalState {
  private readonly actors: ReadonlyMap<string, string>;
  private readonly incarnation: number | undefined;
  private readonly files: FileSystem | undefined;
  private readonly startMs: number;
  /** The changed files, each with whether an operation was waiting for its response at some change. */
  private readonly changed = new Map<Inode, boolean>();

  constructor(
    private readonly run: SteeredRun,
    private readonly node: NodePlan,
    private readonly isOperationRunning: () => boolean,
  ) {
    const host = run.hostOf(node.id);
    const machine = host.machineHost?.machine;
    this.actors = this.digestsOfActors();
    this.incarnation = host.actorNode?.incarnation;
    this.files = machine instanceof SimulatedMachine ? machine.device(FileSystem) : undefined;
    this.startMs = this.files?.nowMs ?? 0;
    this.files?.listeners.add(this.noteChange);
  }

  /** @param hasAskedActors Whether any process has sent a message to an actor during the trial. */
  finish(hasAskedActors: boolean): readonly LocalWrite[] {
    const { node, actors } = this;
    const server = node.hostName ?? node.id;
    this.files?.listeners.delete(this.noteChange);
    // A restart changes the state by itself. The trials without a crash show what the operation changes.
    if (this.run.hostOf(node.id).actorNode?.incarnation !== this.incarnation) return [];
    const latest = this.digestsOfActors();
    const roots = [...new Set([...actors.keys(), ...latest.keys()])].filter(
      (root) => actors.get(root) !== latest.get(root),
    );
    // A file that the trial has created and removed again leaves nothing.
    const files = [...this.changed].filter(([{ links, birthtimeMs }]) => links > 0 || birthtimeMs < this.startMs);
    return [
      ...roots.map((root) => ({ name: `${server}/${root}`, isPrompted: hasAskedActors })),
      ...files.map(([inode, isPrompted]) => ({
        name: `${server}:${withoutIds(shortPath(inode.path))}`,
        isPrompted,
        digest: digestOf(inode),
      })),
    ];
  }

  private readonly noteChange: ChangeListener = (inode) => {
    if (!(inode instanceof Directory))
      this.changed.set(inode, this.changed.get(inode) === true || this.isOperationRunning());
  };

  /** By root actor: a digest of the state and the stored data of that actor and its children. */
  private digestsOfActors(): ReadonlyMap<string, string> {
    const holdings = Object.entries(this.run.hostOf(this.node.id).actorNode?.holdings() ?? {});
    const byRoot = groupBy(holdings, ([path]) => firstOf(path.split('/')));
    const digests = [...byRoot]
      .filter(([root]) => root !== PROCESS_ACTOR)
      .map(([root, own]) => {
        const values = own.map(([path, held]) => [path, held.values]);
        return [root, hash('sha256', inspect(values, IN_FULL))] as const;
      });
    return new Map(digests);
  }
}

function digestOf(inode: Inode): string | undefined {
  if (!(inode instanceof File) || inode.links === 0) return undefined;
  const text = inode.data.view().toString('latin1');
  return hash('sha256', text.replace(MOMENTS_AND_UUIDS, '').replace(EPOCH_TIME, ''));
}

/** Whether a process has sent this message to an actor, through a local client or `RunningNode.ask`. */
export function isFromProcess({ from }: Envelope): boolean {
  return nodeOf(from).endsWith(localEdgeOf('')) || actorPathOf(from).startsWith('$ask-');
}
