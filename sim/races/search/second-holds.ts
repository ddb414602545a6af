// Proposes the trials with two interruptions. See decision 0156.
//
// The rule: observe a trial with one interruption, and add a second hold at a later conflict of a request that took part. That
// hold lets the unfinished requests go on, or lets a further request run, or both in either order. Below, A is held first, B runs
// meanwhile, and C has not had its turn. The run must be observed, because B may block behind A, and either may take a new path.
import type { PlannedFault } from '../../faults/plan.js';
import { conflicts } from '../access/conflicts.js';
import { isSameTrigger, type HoldParams } from '../ordering/messages.js';
import { firstOf, lastOf } from '../../../runtime/collections/lists.js';
import { TIER, type Candidate } from './candidate.js';
import { interruptionsAt } from './interruptions.js';
import { withIoCalls } from './io-calls.js';
import { Place } from './place.js';
import { timelineOf, type RunWith, type Statement, type Timeline } from './timeline.js';
import { REPEAT_PENALTY, withRepeatsLater, type Interruption, type Trial } from './trials.js';
import { nameOf, NEARBY_STATEMENTS, roundOf, type Rivals } from './workload.js';

/** A trial with one interruption, to which a second may be added. */
interface Base extends Interruption {
  readonly trial: Trial;
  readonly hold: PlannedFault;
}

/** One choice of what runs during the second hold. */
interface Choice {
  readonly rivals: Rivals;
  /** Changes to the parameters of the first hold. */
  readonly first?: HoldParams;
  /** The second hold ends when this many requests have ended or blocked. */
  readonly requests: number;
  readonly penalty: number;
}

/** The budget: how many trials with one interruption are observed for a workload. */
const BASES_MAX = 10;
/**
 * By how many tiers a trial drops: if it probably has the same effect as one with a single interruption, and if it is a less
 * common variant of another.
 */
const PENALTY = Object.freeze({ reducible: 1.5, variant: 0.5 });
/** How much of its base's rank a trial inherits. */
const BASE_WEIGHT = 0.5;

/** Returns the trials with two interruptions, most promising first. */
export function secondHoldsOf(trials: readonly Trial[], runWith: RunWith): readonly Trial[] {
  const proposals: (Trial & { readonly group: string })[] = [];
  for (const base of basesOf(trials)) {
    const { trial, workload } = base;
    const observed = runWith(trial.routing, base.hold);
    // If one interruption is enough for a failure, make sure that it gets a seed.
    if (observed.hasFailed) return [{ ...trial, isUncounted: true }];
    const { clients } = workload.options;
    const run = timelineOf(workload.isIo ? firstOf(withIoCalls([observed], clients)) : observed, clients);
    for (const { description, faults, group, tier, statement } of new InterruptedRun(base, run).candidates())
      proposals.push({
        kind: 'deep',
        description: `${trial.description}, and then ${description}`,
        faults,
        group,
        routing: trial.routing,
        atUs: statement.endUs,
        rank: tier + BASE_WEIGHT * base.rank,
      });
  }
  return withRepeatsLater(proposals);
}

/** Prefers different places to repeats, and runs in which a further request still waits for its turn. */
function basesOf(trials: readonly Trial[]): readonly Base[] {
  const bases = trials.flatMap((trial): Base[] => {
    const { interruption, faults: [hold] = [] } = trial;
    if (interruption?.rivals.kind !== 'requests' || hold === undefined || trial.isSpare === true) return [];
    const { workload, timeline, rivals, statement, rank } = interruption;
    const together = timeline.requests.filter(({ batch }) => batch === statement.request?.batch);
    const isThirdUsedUp = together.length > 2 && lastOf(together) === lastOf(rivals.requests);
    if (rivals.requests.length > 2 || !workload.concurrentRequests.has(firstOf(rivals.requests).id)) return [];
    return [{ ...interruption, trial, hold, rank: rank + (isThirdUsedUp ? PENALTY.variant : 0) }];
  });
  return withRepeatsLater(bases, 2 * REPEAT_PENALTY).slice(0, BASES_MAX);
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

  candidates(): readonly Candidate[] {
    const { held, run, admitted } = this;
    if (held === undefined) return [];
    const ownRest = held.chain.slice(held.index + 1);
    const ofRivals = run.statements.filter(({ request }) => admitted.includes(request?.id ?? ''));
    // The first sign that A has gone on.
    const resumedUs = ownRest[0]?.message.atUs ?? held.work.ended?.atUs ?? held.endUs;
    return [...ofRivals.slice(0, NEARBY_STATEMENTS), ...ownRest.slice(0, NEARBY_STATEMENTS)].flatMap((statement) => {
      const choices =
        statement.message.atUs < resumedUs
          ? this.duringFirstHold(statement, held)
          : this.afterFirstHold(statement, [...ofRivals, ...ownRest]);
      return choices.flatMap((choice) => this.candidatesAt(statement, choice));
    });
  }

  /** B is stopped while A is still held. The orders of what follows are A B, A C B, C A B and C B A. */
  private duringFirstHold(statement: Statement, held: Statement): readonly Choice[] {
    const rest = this.restOf([...roundOf(held), ...roundOf(this.base.statement)]);
    const turns = this.admitted.indexOf(statement.request?.id ?? '') + 1;
    // If B's first part commutes with either part of A, the two could swap, and one interruption would be left.
    const firstPart = statement.chain.slice(0, statement.index + 1);
    const isBetween = [held.chain.slice(0, held.index + 1), rest.statements].every((part) => meet(firstPart, part));
    const penalty = isBetween ? 0 : PENALTY.reducible;
    const until = { until: statement.message.at };
    const handOver = { rivals: rest, first: until, requests: 1, penalty };
    const next = this.nextRequest(statement);
    if (next === undefined) return [handOver];
    // Likewise, A may as well finish before C starts if they have no conflict.
    const bothHeld = meet(rest.statements, next.statements) ? 0 : PENALTY.reducible;
    return [
      handOver,
      { rivals: inTurn(next, rest), first: { requests: turns }, requests: 2, penalty: bothHeld },
      { rivals: inTurn(rest, next), first: until, requests: 2, penalty: penalty + PENALTY.variant },
      { rivals: next, first: { requests: turns + 1 }, requests: 1, penalty: bothHeld + PENALTY.variant },
    ];
  }

  /** A has gone on. It is stopped again, or B is, which has waited for A. Then C runs, or another unfinished request does. */
  private afterFirstHold(statement: Statement, all: readonly Statement[]): readonly Choice[] {
    const { work, index, shape, message } = statement;
    const { chain, work: heldWork } = this.base.statement;
    // The serial run has shown A's usual path, on which a single interruption gets here too.
    const penalty = work.id === heldWork.id && chain[index]?.shape === shape ? PENALTY.reducible : 0;
    const unfinished = all.filter((other) => other.work.id !== work.id && other.message.atUs >= message.atUs);
    const next = this.nextRequest(statement);
    return [
      ...(next === undefined ? [] : [{ rivals: next, requests: 1, penalty }]),
      ...(unfinished.length === 0 ? [] : [{ rivals: this.restOf(unfinished), requests: 1, penalty }]),
    ];
  }

  private candidatesAt(statement: Statement, { rivals, first, requests, penalty }: Choice): readonly Candidate[] {
    const { workload, hold, group } = this.base;
    const found = interruptionsAt(new Place(workload, this.run, statement, rivals));
    return found.flatMap((candidate) => {
      const [second] = candidate.faults ?? [];
      if (second === undefined || candidate.tier >= TIER.spare) return [];
      const forMs = Math.min(workload.options.holdMaxMs, (hold.forMs ?? 0) + (first ? (second.forMs ?? 0) : 0));
      // The hold may be on the statement's reply, and then that is what A waits for.
      const until = first?.until && [statement.reply?.at].find((at) => at && isSameTrigger(at, second.at));
      const params = { ...hold.params, ...first, ...(until && { until }) };
      const faults = [
        { ...hold, forMs, params },
        { ...second, name: 'hold-2', params: { ...second.params, requests } },
      ];
      // Once A has gone on, it matters little where it was held.
      return { ...candidate, faults, tier: candidate.tier + penalty, group: candidate.group + (first ? group : '') };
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
      // They were observed with the first hold in between, so their times say nothing about what fits into a hold.
      last: [],
    };
  }
}

function meet(some: readonly Statement[], others: readonly Statement[]): boolean {
  return some.some((one) => others.some((other) => conflicts(one, other)));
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
