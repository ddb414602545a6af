// Proposes the trials with two interruptions. See decision 0156.
//
// The rule: observe a trial with one interruption, and add a second hold at a later conflict of a request that took part. That
// hold lets the unfinished requests go on, or lets a further request run, or both in either order. Below, A is held first, B runs
// meanwhile, and C has not had its turn. The run must be observed, because B may block behind A, and either may take a new path.
import type { PlannedFault } from '../../faults/plan.js';
import { isSameTrigger, type HoldParams } from '../ordering/messages.js';
import { firstOf, lastOf } from '../../../runtime/collections/lists.js';
import { TIER, type Candidate } from './candidate.js';
import { interruptionsAt } from './interruptions.js';
import { withIoCalls } from './io-calls.js';
import { Place } from './place.js';
import { contestedBy, groupOf, splitAt, tierOf, type Split } from './splits.js';
import { timelineOf, type RunWith, type Statement, type Timeline } from './timeline.js';
import { byRank, FAILED_RUN_RANK, withRepeatsLater, type HeldPlace, type Trial } from './trials.js';
import { nameOf, NEARBY_STATEMENTS, roundOf, type Rivals } from './workload.js';

/** A trial with one interruption, to which a second may be added. */
interface Base extends HeldPlace {
  readonly trial: Trial;
  readonly hold: PlannedFault;
  readonly group: string;
  readonly rank: number;
}

interface SecondHold extends Candidate {
  /** Which request it holds, and what runs meanwhile. */
  readonly pattern: string;
  readonly rank: number;
}

/** Two lists of statements that must have a conflict. */
type Needed = readonly [readonly Statement[], readonly Statement[]];

/** One choice of what runs during the second hold. */
interface Choice {
  readonly rivals: Rivals;
  /** Changes to the parameters of the first hold. */
  readonly first?: HoldParams;
  /** The second hold ends when this many requests have ended or blocked. */
  readonly requests: number;
  /**
   * The conflicts that make the second hold matter. If one is missing, a single interruption probably has the same effect.
   * @param split The held request's statements before and after the second hold.
   */
  readonly needs: (split: Split) => readonly Needed[];
  readonly isVariant?: boolean;
}

/**
 * The budget of a block of seeds: how many of its best trials with one interruption are rated, how many of those are observed, and how
 * many trials with two interruptions are kept.
 */
const BUDGET = Object.freeze({ rated: 300, observed: 10, kept: 200 });
/**
 * By how many tiers a trial drops: if it probably has the same effect as one with a single interruption, and if it is a less
 * common variant of another.
 */
const PENALTY = Object.freeze({ reducible: 1.5, variant: 0.5 });
/** How much of its base's rank a trial inherits. */
const BASE_WEIGHT = 0.5;
/** How far a hold drops for each better one between the same two conflicts, and for each with the same requests and order. */
const REPEAT_PENALTIES = Object.freeze({ place: 1.5, pattern: 0.5 });

/**
 * Returns the trials with two interruptions, most promising first. If a trial with one interruption fails while it is observed,
 * returns only that trial, with `FAILED_RUN_RANK`.
 */
export function secondHoldsOf(trials: readonly Trial[], runWith: RunWith): readonly Trial[] {
  const proposals: (Trial & { readonly group: string })[] = [];
  for (const base of basesOf(trials)) {
    const { trial, workload } = base;
    const observed = runWith(trial.routing, base.hold);
    if (observed.hasFailed) return [{ ...trial, rank: FAILED_RUN_RANK, isUncounted: true }];
    const { clients } = workload.options;
    const run = timelineOf(workload.isIo ? firstOf(withIoCalls([observed], clients)) : observed, clients);
    const different = withRepeatsLater(new InterruptedRun(base, run).candidates(), REPEAT_PENALTIES.place);
    const byPattern = different.map((one) => ({ ...one, group: one.pattern, place: one.group }));
    for (const { description, faults, place, rank, statement } of withRepeatsLater(byPattern, REPEAT_PENALTIES.pattern))
      proposals.push({
        kind: 'deep',
        description: `${trial.description}, and then ${description}`,
        faults,
        group: base.group + place,
        routing: trial.routing,
        atUs: statement.endUs,
        rank: rank + BASE_WEIGHT * base.rank,
      });
  }
  return withRepeatsLater(proposals).slice(0, BUDGET.kept);
}

/** Prefers different places to repeats, and runs in which a further request still waits for its turn. */
function basesOf(trials: readonly Trial[]): readonly Base[] {
  const best = trials.toSorted(byRank).slice(0, BUDGET.rated);
  const bases = best.flatMap((trial): Base[] => {
    const { interruption, faults: [hold] = [] } = trial;
    if (interruption?.rivals.kind !== 'requests' || hold === undefined || trial.isSpare === true) return [];
    const { workload, timeline, rivals, statement } = interruption;
    if (rivals.requests.length > 2 || !workload.concurrentRequests.has(firstOf(rivals.requests).id)) return [];
    const together = timeline.requests.filter(({ batch }) => batch === statement.request?.batch);
    const isThirdUsedUp = together.length > 2 && lastOf(together) === lastOf(rivals.requests);
    const split = splitAt(statement, hold);
    const group = groupOf(workload, statement, split, rivals.added);
    const rank =
      tierOf(workload, split, rivals.added) + PENALTY.variant * (rivals.requests.length - 1 + Number(isThirdUsedUp));
    return [{ ...interruption, trial, hold, rank, group: group + rivals.names }];
  });
  return withRepeatsLater(bases, REPEAT_PENALTIES.place).slice(0, BUDGET.observed);
}

/** The observed run of a base. */
class InterruptedRun {
  /** A's statement at which it was held. Undefined if the run did not repeat its serial run up to there. */
  private readonly held: Statement | undefined;
  /** The ids of the requests that the first hold let run. */
  private readonly admitted: readonly string[];

  constructor(
    private readonly base: Base,
    private readonly run: Timeline,
  ) {
    this.held = run.statements.find(({ message, reply }) =>
      [message, reply].some((one) => one !== undefined && isSameTrigger(one.at, base.hold.at)),
    );
    this.admitted = base.rivals.requests.map(({ id }) => id);
  }

  candidates(): readonly SecondHold[] {
    const { held, run, admitted, base } = this;
    if (held === undefined) return [];
    const split = splitAt(held, base.hold);
    const ownRest = split.after.filter((one) => one !== held);
    const ofRivals = run.statements.filter(({ request }) => admitted.includes(request?.id ?? ''));
    // The first sign that A has gone on.
    const resumedUs = ownRest[0]?.message.atUs ?? held.work.ended?.atUs ?? held.endUs;
    return [...ofRivals.slice(0, NEARBY_STATEMENTS), ...ownRest].flatMap((statement) => {
      const choices =
        statement.message.atUs < resumedUs
          ? this.duringFirstHold(statement, split)
          : this.afterFirstHold(statement, split, ofRivals);
      return choices.flatMap((choice) => this.candidatesAt(statement, choice));
    });
  }

  /** B is stopped while A is still held. In the four choices, the requests then finish in the order AB, CAB, ACB and CBA. */
  private duringFirstHold(statement: Statement, ofHeld: Split): readonly Choice[] {
    const rest = this.restOf([...ofHeld.after, ...roundOf(this.base.statement)]);
    const turns = this.admitted.indexOf(statement.request?.id ?? '') + 1;
    const until = { until: statement.message.at };
    // B's statements so far must conflict with A's before its hold, and with A's after it. Otherwise B could run them earlier
    // or later with the same result, and one interruption would be enough.
    const handOver = { first: until, needs: ({ before }: Split) => pairsOf(before, ofHeld.before, rest.statements) };
    const next = this.nextRequest(statement);
    const alone = { ...handOver, rivals: rest, requests: 1 };
    if (next === undefined) return [alone];
    // Likewise, A may as well finish before C starts if they have no conflict.
    const needs = (): readonly Needed[] => pairsOf(rest.statements, next.statements);
    return [
      alone,
      { needs, rivals: inTurn(next, rest), first: { requests: turns }, requests: 2 },
      { ...handOver, rivals: inTurn(rest, next), requests: 2, isVariant: true },
      { needs, rivals: next, first: { requests: turns + 1 }, requests: 1, isVariant: true },
    ];
  }

  /** A has gone on. It is stopped again, or B is, which has waited for A. Then C runs, or another unfinished request does. */
  private afterFirstHold(statement: Statement, ofHeld: Split, ofRivals: readonly Statement[]): readonly Choice[] {
    const { work, message } = statement;
    // If A is stopped again, what it did in between must conflict with B. Otherwise B could as well run in the second hold.
    const isAgain = ofHeld.after.includes(statement);
    const between = ({ before }: Split): Statement[] => before.filter((one) => ofHeld.after.includes(one));
    const needs = (split: Split): readonly Needed[] => (isAgain ? pairsOf(between(split), ofRivals) : []);
    const unfinished = [...ofRivals, ...ofHeld.after].filter(
      (other) => other.work.id !== work.id && other.message.atUs >= message.atUs,
    );
    const next = this.nextRequest(statement);
    return [
      ...(next === undefined ? [] : [{ needs, rivals: next, requests: 1 }]),
      ...(unfinished.length === 0 ? [] : [{ needs, rivals: this.restOf(unfinished), requests: 1 }]),
    ];
  }

  private candidatesAt(statement: Statement, choice: Choice): readonly SecondHold[] {
    const { workload, hold } = this.base;
    const { rivals, first, requests } = choice;
    return interruptionsAt(new Place(workload, this.run, statement, rivals)).flatMap((candidate) => {
      const [second] = candidate.faults ?? [];
      if (second === undefined || candidate.tier >= TIER.spare) return [];
      const secondMs = second.forMs ?? 0;
      const firstMs = (hold.forMs ?? 0) + (first ? secondMs : 0);
      // One request may wait through both holds, so they share one limit.
      const scale = Math.min(1, workload.options.holdMaxMs / (firstMs + secondMs));
      const limited = (ms: number): number => Math.max(1, Math.floor(scale * ms));
      // If the second hold is on a reply, A waits for that instead.
      const replies = first?.until ? statement.chain.flatMap(({ reply }) => reply?.at ?? []) : [];
      const until = replies.find((at) => isSameTrigger(at, second.at));
      const faults = [
        { ...hold, forMs: limited(firstMs), params: { ...hold.params, ...first, ...(until && { until }) } },
        { ...second, name: 'hold-2', forMs: limited(secondMs), params: { ...second.params, requests } },
      ];
      const split = splitAt(statement, second);
      const tier = tierOf(workload, split, rivals.statements);
      // A conflict with A's first part also separates two places, because A's path may depend on it.
      const group = groupOf(workload, statement, split, [
        ...rivals.statements,
        ...this.base.statement.chain.slice(0, NEARBY_STATEMENTS),
      ]);
      const isReducible = choice.needs(split).some(([own, others]) => !own.some(contestedBy(workload, others)));
      const penalty = (isReducible ? PENALTY.reducible : 0) + (choice.isVariant ? PENALTY.variant : 0);
      const pattern = `${statement.work.id} ${rivals.names}`;
      return { ...candidate, faults, pattern, rank: tier + penalty, group: pattern + group };
    });
  }

  /** C, if there is one. */
  private nextRequest(statement: Statement): Rivals | undefined {
    const all = this.base.workload.rivalsOf(statement, this.run);
    return all.find(({ kind, requests }) => kind === 'requests' && requests.length === 1);
  }

  /** The rivals that consist of what unfinished requests still have to do. */
  private restOf(statements: readonly Statement[]): Rivals {
    const first = firstOf(statements);
    return {
      ...this.base.workload.turnsOf(first, [first.request ?? firstOf(this.base.rivals.requests)]),
      names: `the rest of ${nameOf(first)}`,
      requests: [],
      statements,
      added: statements,
      last: statements,
      // They were observed behind the first hold, so their times do not limit what fits into the second.
      fromUs: Infinity,
    };
  }
}

function pairsOf(own: readonly Statement[], ...others: (readonly Statement[])[]): readonly Needed[] {
  return others.map((other) => [own, other]);
}

function inTurn(first: Rivals, second: Rivals): Rivals {
  const statements = [...first.statements, ...second.statements];
  return {
    ...second,
    names: `${first.names} and ${second.names}`,
    requests: [...first.requests, ...second.requests],
    statements,
    added: statements,
    forMs: first.forMs + second.forMs,
    params: { quietMs: Math.max(first.params.quietMs, second.params.quietMs) },
  };
}
