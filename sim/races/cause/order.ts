// Describes the order of a run as *pairs*, so that two runs can be compared. In a lost update, one pair is A's SELECT and B's
// UPDATE. In the failing run, the SELECT does not see the UPDATE. In a passing run, it does.
//
// `Moment.order`, as in `started.order`, is something else: a counter that numbers the events of one run.
//
// An access keeps its id from run to run, so a pair from one run can be looked up in another. Some accesses cannot be
// reordered separately: the commands of one pipeline, and the statements that share a transaction's snapshot. The first
// of such a group is its *leader*, and the leader's start decides what all of them see.
import type { Access, AccessLog, Work } from '../access/access.js';
import { conflicts, endsTransaction, isWrite } from '../access/conflicts.js';
import { withoutIds } from '../../faults/aiming/activity.js';
import { append } from '../../../runtime/collections/lists.js';
import { required } from '../../../runtime/assert.js';

/** Two conflicting accesses of different works, and their order in one run. */
export interface Pair {
  /** The id is the same in every run, whichever access comes first. */
  readonly id: string;
  readonly access: Access;
  /** The end of a transaction, or a write outside one. Others see a write only when this has finished. */
  readonly commit: Access;
  /** Whether `access` started after `commit` had finished. Two writes that overlap both miss each other. */
  readonly sees: boolean;
}

/**
 * A shape is *routine* if most kinds of work send it, as they do a session lookup. The measure is the most widely used shape:
 * if 10 kinds of work send that one, a routine shape needs more than 7.
 */
const ROUTINE_SHARE = 0.7;
const KEEPS_SNAPSHOT = /^(begin|start|set) .*\b(repeatable read|serializable)\b/i;

/** The order in which the conflicting accesses of one run took effect. */
export class Order {
  private readonly byId: ReadonlyMap<string, Access>;
  private readonly byWork = new Map<string, Access[]>();
  private readonly leaders = new Map<Access, Access>();
  private readonly redisNodes = new Set<string>();
  private allPairs: readonly Pair[] | undefined;
  private routine: ReadonlySet<string> | undefined;

  constructor(readonly log: AccessLog) {
    this.byId = new Map(log.accesses.map((access) => [access.id, access]));
    /** For each transaction that keeps a snapshot: the statement that took it, once there is one. In MySQL, only some statements use it. */
    const snapshots = new Map<string, { taker?: Access; isPartial?: true }>();
    for (const access of log.accesses) {
      const { work, transaction, touches, connection, sent, text } = access;
      const previous = this.accessesOf(work).at(-1);
      append(this.byWork, work.id, access);
      if (touches.some(({ kind }) => kind === 'key')) this.redisNodes.add(access.database);
      const isPipelined = previous?.connection === connection && previous.sent.step === sent.step;
      if (isPipelined) this.leaders.set(access, this.leaderOf(previous));
      if (transaction === undefined || endsTransaction(access)) continue;
      const snapshot = snapshots.get(transaction.first);
      if (access.readsSnapshot) {
        const taker = snapshot?.taker ?? access;
        snapshots.set(transaction.first, { taker, isPartial: true });
        this.leaders.set(access, taker);
      } else if (KEEPS_SNAPSHOT.test(text)) snapshots.set(transaction.first, {});
      else if (snapshot !== undefined && !snapshot.isPartial) {
        snapshot.taker ??= access;
        this.leaders.set(access, snapshot.taker);
      }
    }
  }

  /** This run's counterpart of an access of any run. */
  find({ id }: Access): Access | undefined {
    return this.byId.get(id);
  }

  /** Like `find`, for an access that this run is known to have. */
  get(access: Access): Access {
    return required(this.find(access), 'the counterpart of an access');
  }

  accessesOf({ id }: Work): readonly Access[] {
    return this.byWork.get(id) ?? [];
  }

  /** Whether most kinds of request run this statement, as they do for authentication or logging. */
  isRoutine({ shape }: Access): boolean {
    this.routine ??= routineShapes(this.log);
    return this.routine.has(shape);
  }

  isRedis(database: string): boolean {
    return this.redisNodes.has(database);
  }

  /** The first of the accesses that move together, because they share a pipeline or a transaction's snapshot. */
  leaderOf(access: Access): Access {
    return this.leaders.get(access) ?? access;
  }

  /** The statement that ends the access's transaction, if it ended. Outside a transaction, the access itself. */
  commitOf(access: Access): Access | undefined {
    if (access.transaction === undefined) return access;
    const { last } = access.transaction;
    return last === undefined ? undefined : this.byId.get(last);
  }

  /** The statements of an access's transaction, without the one that ends it. Outside a transaction, the access itself. */
  bodyOf(access: Access): readonly Access[] {
    if (access.transaction === undefined) return [access];
    const { first, last } = access.transaction;
    const body = this.log.accesses.filter(({ id, transaction }) => transaction?.first === first && id !== last);
    return body.length === 0 ? [access] : body;
  }

  /**
   * Whether the pair's access sees its commit in this run. The pair may come from another run. Undefined if this run lacks the
   * pair.
   */
  sees(pair: Pick<Pair, 'access' | 'commit'>): boolean | undefined {
    const access = this.find(pair.access);
    const commit = this.find(pair.commit);
    const started = access?.started && this.leaderOf(access).started;
    if (access === undefined || started === undefined) return undefined;
    // A work that was cut off before its commit would have committed later.
    if (commit === undefined) return this.isUnfinished(pair.commit.work) ? false : undefined;
    if (access.session === commit.session) return commit.offset < access.offset;
    // Redis and MySQL apply a commit immediately, even if the reply waits for the disk.
    const finished = this.isRedis(commit.database) || commit.commitsAtStart ? commit.started : commit.reply?.sent;
    return finished !== undefined && finished.order < started.order;
  }

  /** Whether this run has the pair in the same order. If this run lacks the pair, both `keeps` and `reverses` return false. */
  keeps(pair: Omit<Pair, 'id'>): boolean {
    return this.sees(pair) === pair.sees;
  }

  reverses(pair: Omit<Pair, 'id'>): boolean {
    return this.sees(pair) === !pair.sees;
  }

  pairs(isWanted: (pair: Pair) => boolean): readonly Pair[] {
    this.allPairs ??= this.findPairs();
    return this.allPairs.filter(isWanted);
  }

  /** Pairs each commit that writes or locks something with each conflicting access of another work. */
  private findPairs(): readonly Pair[] {
    const accesses = this.log.accesses.filter(({ touches }) => touches.length > 0);
    const commits = accesses.filter(
      (one) => this.commitOf(one) === one && one.touches.some(({ mode }) => mode !== 'read'),
    );
    const pairs: Pair[] = [];
    for (const commit of commits) {
      for (const access of accesses) {
        if (access.work.id === commit.work.id || !conflicts(access, commit)) continue;
        const sees = this.sees({ access, commit });
        if (sees !== undefined) pairs.push({ id: `${access.id}\n${commit.id}`, access, commit, sees });
      }
    }
    return pairs;
  }

  /** Returns this run's pairs that the other run has in the opposite order. */
  reversedIn(other: Order): readonly Pair[] {
    // A failure can end this run before a request has reached its commit. Then only the other run lists the pair. It
    // counts as reversed if the access saw the commit there, because here it cannot have.
    const unreached = other.pairs((pair) => pair.sees && !this.find(pair.commit) && this.reverses(pair));
    const missed = unreached.map((pair) => ({ ...pair, access: this.get(pair.access), sees: false }));
    return [...this.pairs((pair) => other.reverses(pair)), ...missed];
  }

  /** Whether two pairs describe the same conflict, so that no run can reverse one without the other. */
  isSameConflict(pair: Pair, other: Pair): boolean {
    const isSame = (a: Access | undefined, b: Access): boolean =>
      a !== undefined && this.leaderOf(this.find(a) ?? a).id === this.leaderOf(this.find(b) ?? b).id;
    if (isSame(pair.access, other.access) && isSame(pair.commit, other.commit)) return true;
    if (!isWrite(pair.access)) return false;
    // If A and B both write a row in a transaction, one conflict gives up to four pairs: A's UPDATE and A's COMMIT each
    // with B's COMMIT, and the two mirror images with A's COMMIT.
    const ownCommit = this.commitOf(pair.access);
    if (isSame(ownCommit, other.access) && isSame(pair.commit, other.commit)) return true;
    const isMirror = isSame(ownCommit, other.commit) && isSame(this.commitOf(other.access), pair.commit);
    return isMirror && conflicts(pair.access, other.access);
  }

  /** Whether the work was still waiting for a reply when the run ended, or is a request that had not responded. */
  private isUnfinished(work: Work): boolean {
    const last = this.accessesOf(work).at(-1);
    if (last === undefined) return false;
    return last.reply?.received === undefined || (last.work.kind === 'request' && last.work.ended === undefined);
  }
}

function routineShapes({ accesses }: AccessLog): ReadonlySet<string> {
  const kindsOfWork = (uses: Access[]): number => new Set(uses.map(({ work }) => withoutIds(work.label))).size;
  const byShape = Map.groupBy(accesses, ({ shape }) => shape);
  const userCounts = [...byShape].map(([shape, uses]) => ({ shape, count: kindsOfWork(uses) }));
  // The measure is at least 2, so that a statement that only one kind of work sends is never routine.
  const most = userCounts.reduce((largest, { count }) => Math.max(largest, count), 2);
  return new Set(userCounts.filter(({ count }) => count > ROUTINE_SHARE * most).map(({ shape }) => shape));
}

/** The two accesses of a pair, the earlier one first. */
export function inOrder({ access, commit, sees }: Omit<Pair, 'id'>): readonly [Access, Access] {
  return sees ? [commit, access] : [access, commit];
}
