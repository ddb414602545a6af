// Proves that one race causes a failure. See decision 0099.
//
// The rule: a pair is the cause if a failing and a passing run differ only in its order. To test "A's SELECT missed B's
// UPDATE", an experiment holds the SELECT until the UPDATE has run. If that run still fails, the pair is *cleared*. If it
// passes, further holds *repair* any other pair that has moved too. Finally a *control* delays only the SELECT's reply. If
// that alone makes the run pass, the delay was what mattered, and not the order.
//
// A `Pair` is an `access`, a conflicting `commit` of other work, and whether the access `sees` that commit (`order.ts`).
import { isBefore, type Access, type Moment } from '../access/access.js';
import { conflicts, endsTransaction, isWrite } from '../access/conflicts.js';
import { uniqueBy, getOrInsert } from '../../../runtime/collections/lists.js';
import { required } from '../../../runtime/assert.js';
import { concurrentPairs } from './concurrent-pairs.js';
import { lostAccesses } from './faults.js';
import { inOrder, type Pair } from './order.js';
import { delayReply, reverse } from './reverse.js';
import { violationOf, type Trial, type Trials } from './trials.js';

/** A failing and a passing run that differ in the order of one conflict. */
export interface Proof {
  readonly pair: Pair;
  readonly failing: Trial;
  readonly passing: Trial;
}

/** Comparing two runs is quadratic in their accesses. */
const ACCESSES_MAX = 3000;
/** How many other pairs one experiment may put back in order. */
const REPAIRS_MAX = 8;

export class RaceSearch {
  /**
   * The failing run that the next experiment changes. An experiment that still fails replaces it, so harmless reversals
   * accumulate. That reduces a race among three requests to one between two.
   */
  private base: Trial;
  /** By pair id: the control of that pair, if the failure still happened in it. */
  private readonly controls = new Map<string, Trial>();
  /** The ids of the pairs that `test` has been called for. */
  private readonly tried = new Set<string>();
  /** The cache of `reversed`. */
  private readonly differences = new Map<string, readonly Pair[]>();

  constructor(
    private readonly trials: Trials,
    private readonly original: Trial,
  ) {
    this.base = original;
  }

  findProof(): Proof | undefined {
    const { original, trials } = this;
    if (original.order.log.accesses.length > ACCESSES_MAX) {
      // Using up the budget makes the report say that not every order was tried.
      trials.limitTo(0);
      return undefined;
    }
    const concurrent = concurrentPairs(original, trials.settleMs);
    while (!trials.isExhausted) {
      const pair = this.nextPair(concurrent);
      if (pair === undefined) break;
      const proof = this.test(pair);
      if (proof !== undefined) return proof;
    }
    return undefined;
  }

  /** The pairs that no experiment has cleared, and that the most similar passing run has reversed. */
  remainingPairs(): readonly Pair[] {
    if (this.tried.size === 0) return [];
    const { original: failing } = this;
    const remainingIn = (passing: Trial): Pair[] =>
      this.reversed(failing, passing).filter((pair) => !this.isCleared(pair) && hasEffect({ pair, failing, passing }));
    const lists = this.trials.which('passes').map(remainingIn);
    const fewest = lists.sort((a, b) => a.length - b.length)[0] ?? [];
    // For each work and commit, keep only the work's earliest statement.
    fewest.sort((a, b) => a.access.sent.order - b.access.sent.order);
    return uniqueBy(fewest, ({ access, commit }) => `${access.work.id} ${commit.id}`);
  }

  /**
   * Chooses the pair to test next. The choice affects only the number of experiments, and which cause is named if there are
   * several.
   */
  private nextPair(concurrent: readonly Pair[]): Pair | undefined {
    const passing = this.trials.which('passes');
    const pairs = [...passing.flatMap((trial) => this.reversed(this.original, trial)), ...concurrent];
    // Prefer, in this order: a stale read that was acted on, a reply that differs in a passing run, no background work, a missed
    // write, a read, no COMMIT.
    const preferences: readonly ((pair: Pair) => boolean)[] = [
      (pair) => this.isStaleReadOfWaiter(pair),
      (pair) => passing.some((trial) => trial.order.reverses(pair) && hasOtherReply(pair.access, this.original, trial)),
      ({ access, commit }) => access.work.kind !== 'background' && commit.work.kind !== 'background',
      (pair) => !pair.sees,
      (pair) => !isWrite(pair.access),
      (pair) => !endsTransaction(pair.access),
    ];
    let open = pairs.filter((pair) => this.isOpen(pair));
    for (const isPreferred of preferences) if (open.some(isPreferred)) open = open.filter(isPreferred);
    // Among equals, take the latest pair.
    return open.sort((a, b) => earlierStartOf(b) - earlierStartOf(a))[0];
  }

  /**
   * Whether a read missed a commit, and its work then waited for that transaction's lock. In a lost update both reads miss the other's
   * write, but only the work that waited has written a stale value.
   */
  private isStaleReadOfWaiter({ access, commit, sees }: Pair): boolean {
    if (sees || isWrite(access)) return false;
    return this.original.order
      .accessesOf(access.work)
      .some((own) => own.wait?.holder === commit.session && isBefore(access.sent, own.sent) && conflicts(own, commit));
  }

  /** Reverses a pair, and repairs the others until it is the only difference. */
  private test(pair: Pair): Proof | undefined {
    const { trials } = this;
    this.tried.add(pair.id);
    // Earlier experiments may have led to a run without this pair.
    if (this.base.order.sees(pair) === undefined) this.base = this.original;
    let trial = trials.which('passes').find((one) => this.proofFrom(pair, one)) ?? reverse(trials, this.base, pair);
    // `trial` has the pair reversed. Each round removes one other difference between it and the failing `base`.
    for (let repairs = 0; repairs <= REPAIRS_MAX && trial?.order.reverses(pair); repairs++) {
      if (trial.outcome === 'fails') this.base = trial;
      if (trial.outcome !== 'passes' || this.isCleared(pair)) break;
      // The hold also delayed the work's later statements, which may have reversed other pairs. The control delays them
      // equally, but keeps this pair's order. If it still fails, it is a closer match for `trial` than `base` is.
      if (repairs === 0 && this.proofFrom(pair, trial) === undefined) this.rebaseOnControl(pair);
      const proof = this.proofFrom(pair, trial);
      if (proof !== undefined) return this.confirm(proof);
      const others = this.otherReversed(pair, this.base, trial).toSorted(
        (a, b) => earlierStartOf(a) - earlierStartOf(b),
      );
      // Usually the repair puts the earliest other pair back, in the passing run. That is impossible for an inner pair:
      // in `A1 A2 B1 B2`, moving A1 behind B2 also moves A2 behind B1. So the inner pair is reversed in the failing run
      // instead, by testing it first if it is still open.
      const inner = others.find((other) => this.isInside(other, pair));
      if (inner === undefined) trial = others[0] && reverse(trials, trial, others[0]);
      else if (this.isOpen(inner)) {
        const innerProof = this.test(inner);
        if (innerProof !== undefined) return innerProof;
      } else {
        const next = reverse(trials, this.base, inner);
        if (next?.outcome !== 'fails') break;
        this.base = next;
      }
    }
    return undefined;
  }

  /** Runs the control for a pair. If it still fails, further experiments start from it. */
  private rebaseOnControl(pair: Pair): void {
    const control = delayReply(this.trials, this.base, pair);
    if (control?.outcome !== 'fails' || !control.order.keeps(pair)) return;
    this.base = control;
    this.controls.set(pair.id, control);
  }

  /** Looks for a failing run that differs from the passing one only in this pair. */
  private proofFrom(pair: Pair, passing: Trial): Proof | undefined {
    if (!passing.order.reverses(pair)) return undefined;
    const failing = this.trials
      .which('fails')
      .filter((trial) => trial.order.keeps(pair) && lossesOf(trial) === lossesOf(passing))
      .find((trial) => this.otherReversed(pair, trial, passing).length === 0);
    return failing && { pair, failing, passing };
  }

  /** Checks a proof against its control, because a delay can also hide a timeout, or a race in memory. */
  private confirm({ pair: tested, failing, passing }: Proof): Proof | undefined {
    // One reversal can show as several pairs, as when two writes each miss the other's commit. Name a pair that the
    // original run has in this order, and whose reversal the application could notice.
    const pair = [tested, ...this.reversed(failing, passing)]
      .filter((one) => this.original.order.keeps(one))
      .find((one) => hasEffect({ pair: one, failing, passing }));
    if (pair === undefined) return undefined;
    const control = this.controls.get(pair.id) ?? delayReply(this.trials, failing, pair);
    if (control === undefined || control.outcome === 'inconclusive') return undefined;
    // The control passed without reversing any pair that might matter, so the delay alone removed the failure.
    const isRefuted =
      control.outcome === 'passes' && this.reversed(failing, control).every((one) => this.isCleared(one));
    return isRefuted || this.isCleared(pair) ? undefined : { pair, failing, passing };
  }

  /** Whether a pair of the failing run still needs a test. */
  private isOpen(pair: Pair): boolean {
    return !this.tried.has(pair.id) && this.original.order.keeps(pair) && !this.isCleared(pair);
  }

  /** Whether the failure also happens with this pair reversed. */
  private isCleared(pair: Pair): boolean {
    return this.trials.which('fails').some(({ order }) => order.reverses(pair));
  }

  /** Whether both accesses of `inner` were sent between those of `outer`, by the same two works. */
  private isInside(inner: Pair, outer: Pair): boolean {
    const [first, second] = inOrder(inner);
    const [outerFirst, outerSecond] = inOrder(outer);
    const sent = (access: Access): Moment | undefined => this.base.order.find(access)?.sent;
    const isSameWorks = first.work.id === outerFirst.work.id && second.work.id === outerSecond.work.id;
    return isSameWorks && !isBefore(sent(first), sent(outerFirst)) && !isBefore(sent(outerSecond), sent(second));
  }

  /** The pairs in which two runs differ, apart from those that describe the same conflict as `pair`. */
  private otherReversed(pair: Pair, failing: Trial, passing: Trial): readonly Pair[] {
    return this.reversed(failing, passing).filter((other) => !failing.order.isSameConflict(pair, other));
  }

  /** The pairs of `from` that `to` has in the opposite order. */
  private reversed(from: Trial, to: Trial): readonly Pair[] {
    const key = [from, to].map((trial) => this.trials.all.indexOf(trial)).join();
    return getOrInsert(this.differences, key, () => from.order.reversedIn(to.order));
  }
}

/** When the earlier access of a pair started, as a `Moment.order`. */
function earlierStartOf(pair: Pair): number {
  return required(inOrder(pair)[0].started, 'the start of the earlier access of a pair').order;
}

/**
 * Lists the statements that lost their connection. Two runs must agree in these, because a delay that makes a fault miss its
 * statement can also make the run pass.
 */
function lossesOf({ order }: Trial): string {
  const ids = lostAccesses(order).map(({ id }) => id);
  return ids.sort().join('\n');
}

/** Whether both runs have a reply to this access, and the replies differ. */
export function hasOtherReply(access: Access, one: Trial, other: Trial): boolean {
  const a = one.order.find(access)?.reply;
  const b = other.order.find(access)?.reply;
  return a !== undefined && b !== undefined && a.checksum !== b.checksum;
}

/** Whether the application or a property could notice the reversal. */
function hasEffect({ pair: { access, commit }, failing, passing }: Proof): boolean {
  if (hasOtherReply(access, failing, passing) || access.touches.some(({ kind }) => kind === 'channel')) return true;
  if (!isWrite(access)) return false;
  // A property that runs at the end can query the data.
  const { kind, foundAtEnd } = violationOf(failing);
  if (foundAtEnd !== undefined && kind === 'always') return true;
  // Otherwise the order of two writes matters only if a later statement on that data gets another reply.
  const { sent } = failing.order.get(access);
  return failing.order.log.accesses
    .filter((later) => later.reply && isBefore(sent, later.reply.sent))
    .some((later) => conflicts(later, access) && conflicts(later, commit) && hasOtherReply(later, failing, passing));
}
