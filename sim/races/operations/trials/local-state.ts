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
  readonly kind: 'actor' | 'file';
  /** Whether the trial may have caused it even if idle servers make this write too. */
  readonly isPrompted: boolean;
  /** For a file that still exists: a digest of its contents, without times and UUIDs. */
  readonly digest?: string | undefined;
}

/** Digests of what an actor and its children have in memory and in storage. A part is unset if they have nothing there. */
type ActorDigests = Readonly<Record<'state' | 'stored', string | undefined>>;

/** Matches `api.log`, `logs/today` and `/var/log/api`, but not `logins.json`. */
const LOG_PATH = /(?<![a-z])log(s|ging|files?)?(?![a-z])/i;
/** The seconds or milliseconds of the years in which runs take place. */
const EPOCH_TIME = /\b1[6-9]\d{8}(\d{3})?\b/g;
const IN_FULL = { depth: null, maxArrayLength: null, maxStringLength: null, breakLength: Infinity };

/** Follows one server through one trial. */
export class LocalState {
  private readonly actors: ReadonlyMap<string, ActorDigests>;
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
    const ofActors = [...new Set([...actors.keys(), ...latest.keys()])].flatMap((root): LocalWrite[] => {
      const [before, after] = [actors.get(root), latest.get(root)];
      const hasStored = before?.stored !== after?.stored;
      if (!hasStored && before?.state === after?.state) return [];
      // An actor that stores its data, as a Raft member does, has only answered a query if it has stored nothing new.
      const isPrompted = hasAskedActors && (hasStored || after?.stored === undefined);
      return [{ name: `${server}/${root}`, kind: 'actor', isPrompted }];
    });
    const ofFiles = [...this.changed]
      .filter(([inode]) => !this.isTemporary(inode) && !this.isLog(inode))
      .map(([inode, isPrompted]): LocalWrite => {
        const name = `${server}:${withoutIds(shortPath(inode.path))}`;
        return { name, kind: 'file', isPrompted, digest: digestOf(inode) };
      });
    return [...ofActors, ...ofFiles];
  }

  /** Whether the trial has created the file and removed it again. */
  private isTemporary({ links, birthtimeMs }: Inode): boolean {
    return links === 0 && birthtimeMs >= this.startMs;
  }

  /** A log is output, like the console. A file that the server reads back is data, whatever its name. */
  private isLog({ path, name }: Inode): boolean {
    return LOG_PATH.test(shortPath(path)) && this.files?.namesOpenedForReading.has(name) === false;
  }

  private readonly noteChange: ChangeListener = (inode) => {
    if (!(inode instanceof Directory))
      this.changed.set(inode, this.changed.get(inode) === true || this.isOperationRunning());
  };

  /** By root actor. */
  private digestsOfActors(): ReadonlyMap<string, ActorDigests> {
    const holdings = Object.entries(this.run.hostOf(this.node.id).actorNode?.holdings() ?? {});
    const byRoot = groupBy(holdings, ([path]) => firstOf(path.split('/')));
    const digests = [...byRoot]
      .filter(([root]) => root !== PROCESS_ACTOR)
      .map(([root, own]) => {
        const digest = (part: keyof ActorDigests): string | undefined => {
          const values = own.map(([path, held]) => [path, Reflect.get(held.values, part) as unknown]);
          const present = values.filter(([, value]) => value !== undefined);
          return present.length === 0 ? undefined : hash('sha256', inspect(present, IN_FULL));
        };
        return [root, { state: digest('state'), stored: digest('stored') }] as const;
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
