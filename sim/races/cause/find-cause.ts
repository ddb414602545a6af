// Finds out why a run failed, by repeating it with fewer faults and in other orders. See decision 0099.
//
// The first of these that holds is the cause: a deadlock or another wait that never ends (`waits.ts`), a race
// between two statements (`race-search.ts`), an interrupted request (`interruptions.ts`), or an injected fault (`faults.ts`).
// Otherwise the result lists facts, and says that nothing was proven.
//
// `investigate` decides, and the rest of the file writes the sentences. `table.mention(access)` returns a name such as "A's
// SELECT (api.js:5)". It also adds the statement to the report's table, so the sequence of the `describe…` calls matters.
//
// A `Trial` is one run, and `original` is the failing one. A trial's `order` holds its statements, and knows which of them saw
// which commit (`order.ts`). A `Pair` is a statement and a conflicting commit.
import { isBefore, type Access, type Moment } from '../access/access.js';
import { conflicts, endsTransaction, isWrite, sharedNames } from '../access/conflicts.js';
import type { Cause } from '../access/cause.js';
import { resetConnection } from '../../faults/kinds/database.js';
import type { PlannedFault } from '../../faults/plan.js';
import type { RunCase, TargetViolation } from '../../minimise/run-case.js';
import type { Scenario } from '../../scenario.js';
import { describeUnreadSchema } from '../../usage/coverage.js';
import { cutAtDifference } from '../../explanation/format/short-value.js';
import type { ExecuteRun } from '../../explanation/what-if/no-return.js';
import { firstOf } from '../../../runtime/collections/lists.js';
import { required } from '../../../runtime/assert.js';
import { addContext } from './context.js';
import { describeErrors, describeExpiry, describeFacts, describeSharedTransaction, describeUnheard } from './facts.js';
import {
  areSufficient,
  describeFault,
  describeLosses,
  describeOtherWrites,
  describeResentWrite,
  findNeededFaults,
  interruptedAccesses,
  isDelay,
  lostAccesses,
} from './faults.js';
import { addCalls, describeInterruptions, describeNeededWaits, wasInterruptedAt } from './interruption-text.js';
import { findInterruption, proveInterruptions, type InterruptionProof } from './interruptions.js';
import { describeLateReplies, isLateReply } from './late-replies.js';
import type { Order, Pair } from './order.js';
import { hasOtherReply, RaceSearch, type Proof } from './race-search.js';
import { Table, verbOf } from './table.js';
import { Trials, type Trial } from './trials.js';
import { describeRepeatedValues } from './values.js';
import { describeIdleTransactions, findWait } from './waits.js';

type Finding = Pick<Cause, 'kind' | 'summary' | 'notes'>;

/** If a race is unlikely, the search for one gets only this many runs. */
const FEW_RUNS = 12;
const NAMES_MAX = 3;
const RESULT_LENGTH_MAX = 120;
const CUT_SHORT: Omit<Cause, 'property'> = Object.freeze({
  kind: 'unknown',
  summary: 'No cause was proven, because the experiments ended early.',
  isCutShort: true,
  notes: [],
  titles: [],
  rows: [],
  keySteps: [],
});

/** Returns undefined if the run does not fail, or if it had neither a statement nor a late reply and its experiments show no race. */
export function findCause(
  scenario: Scenario,
  runCase: RunCase,
  target: TargetViolation,
  execute: ExecuteRun,
): Cause | undefined {
  const trials = new Trials(scenario, runCase, target, execute);
  const original = trials.run(runCase.plan);
  if (original?.outcome !== 'fails') return undefined;
  const interrupted = proveInterruptions(trials, original);
  const atCall = interrupted?.log === original.io ? interrupted : undefined;
  if (atCall && !holdsBetweenConflicts(original)) return raceAtCalls(trials, atCall, target);
  if (original.order.log.accesses.length === 0 && !runCase.plan.faults.some(isLateReply))
    return (
      findRaceAtCalls(trials, target) ?? (trials.isCutShort ? { property: target.property, ...CUT_SHORT } : undefined)
    );
  const table = new Table(original.order.log, trials.settleMs * 1000);
  const finding = investigate(trials, original, table, atCall ? undefined : interrupted);
  if (atCall && finding.kind !== 'race') return raceAtCalls(trials, atCall, target);
  const atCalls = finding.kind === 'unknown' ? findRaceAtCalls(trials, target) : undefined;
  if (atCalls !== undefined) return atCalls;
  addContext(table, original.order, { showsWrites: finding.kind === 'fault' });
  // The experiments are cut short if no database server is available. No schema can be read then, so omit that note.
  const unread = trials.isCutShort ? [] : (original.order.log.unreadSchemas ?? []);
  const notes = [...finding.notes, ...unread.map((node) => `${describeUnreadSchema(node)}.`)];
  const cause = { property: target.property, ...finding, notes };
  return { ...cause, ...(trials.isCutShort && { isCutShort: true }), ...table.finish() };
}

/** Whether one work has statements before and after a hold that conflict with those during it, as in `SELECT; fetch; UPDATE`. */
function holdsBetweenConflicts({ faults, order }: Trial): boolean {
  const { accesses } = order.log;
  return faults.values().some(({ startUs, endUs }) => {
    const during = accesses.filter(({ sent }) => startUs <= sent.atUs && sent.atUs < endUs);
    const contested = accesses.filter((one) => during.some((other) => conflicts(one, other)));
    const started = new Set(contested.filter(({ sent }) => sent.atUs < startUs).map(({ work }) => work.id));
    return contested.some(({ sent, work }) => sent.atUs >= endUs && started.has(work.id));
  });
}

/** Tries to reproduce a failure by holding one I/O call. That needs two requests that overlapped, and no fault but delays. */
function findRaceAtCalls(trials: Trials, target: TargetViolation): Cause | undefined {
  const { original } = trials;
  const requests = original.io.works.filter(({ connection }) => original.clientConnections.has(connection));
  const hasOverlap = requests.some(({ started }, index) => index > 0 && !isBefore(requests[index - 1]?.ended, started));
  if (!hasOverlap || !original.plan.faults.every(isDelay)) return undefined;
  let narration: ReturnType<Trials['narrate']> | undefined;
  const proof = findInterruption(trials, (held) => wasInterruptedAt(held, (narration ??= trials.narrate(original))));
  return proof && raceAtCalls(trials, proof, target);
}

function raceAtCalls(trials: Trials, proof: InterruptionProof, { property }: TargetViolation): Cause {
  const table = new Table(proof.log, trials.settleMs * 1000);
  const finding = describeInterrupted(proof, table);
  if (proof.failing === trials.original) {
    addCalls(proof, trials.run({ ...proof.failing.plan, faults: [] })?.io.accesses ?? [], table);
    const { rows, ...rest } = table.finish();
    // The report would call the hidden rows statements, and would count each system call.
    return { property, ...finding, ...rest, rows: rows.map((row) => ({ ...row, folded: 0 })) };
  }
  // The rows would point at the steps of another run.
  const notes = [...finding.notes, 'The experiments reproduced this failure with requests that take turns.'];
  const cause = { property, ...finding, notes, titles: table.finish().titles, rows: [], keySteps: [] };
  if (trials.original.faults.size === 0) return cause;
  // The original run may have failed because of its own delays, for example by a timeout.
  const summary = `Possible cause (not proven): a race. Another schedule fails in the same way: ${describeInterruptions(proof, table)}.`;
  return { ...cause, kind: 'unknown', summary };
}

function describeInterrupted(proof: InterruptionProof, table: Table): Finding {
  const summary = `Cause: a race. ${describeInterruptions(proof, table)}.`;
  return { kind: 'race', summary, notes: describeNeededWaits(proof, table) };
}

/** Names the interruptions, unless one request let one other in. A race between two statements already implies that. */
function describeFurther(proof: InterruptionProof | undefined, table: Table): readonly string[] {
  if (proof === undefined || proof.interruptions.flatMap(({ meanwhile }) => meanwhile).length === 1) return [];
  return [`${describeInterruptions(proof, table)}.`, ...describeNeededWaits(proof, table)];
}

/** Looks for a wait, then for a race, and then blames the needed faults, if there are any. */
function investigate(
  trials: Trials,
  original: Trial,
  table: Table,
  interrupted: InterruptionProof | undefined,
): Finding {
  const { order } = original;
  const faults = findNeededFaults(trials, original);
  const passing = trials.which('passes')[0] ?? findSerialPass(trials, original);
  const faultList = listFaults(faults, original);
  const alsoFaults = (): readonly string[] =>
    faults.length === 0 ? [] : [`This run also needs a fault: ${faultList}.`, ...describeLosses(order, table)];
  const wait = findWait(trials);
  if (wait !== undefined) {
    const summary = wait.describe(table);
    return { kind: wait.kind, summary, notes: [...describeSharedTransaction(order, table), ...alsoFaults()] };
  }

  // Whether the faults cause the failure even when the requests take turns.
  const isFaultEnough = faults.length > 0 && areSufficient(trials, faults);
  const hasRequests = order.log.works.some(({ kind }) => kind === 'request');
  // A race is unlikely if the requests fail even one at a time, or if the faults explain the failure.
  if ((passing === undefined && hasRequests) || isFaultEnough) trials.limitTo(FEW_RUNS);
  const search = new RaceSearch(trials, original);
  const proof = search.findProof();
  if (proof === undefined) {
    // A fact, such as a key that expired, says more than a single interruption does.
    const hasFacts = (): boolean => describeFacts(original, passing, new Table(order.log)).length > 0;
    if (interrupted && (interrupted.interruptions.length > 1 || !hasFacts()))
      return describeInterrupted(interrupted, table);
    if (faults.length === 0) return unproven(trials, search.remainingPairs(), passing, table);
    const sentences = describeFaults(trials, faults, required(passing, 'the run without a needed fault'), table);
    if (isFaultEnough)
      return { kind: 'fault', summary: `Cause: an injected fault. ${firstOf(sentences)}`, notes: sentences.slice(1) };
    const summary =
      'No cause was proven. This run needs a fault, but perhaps only because the fault changes the timing.';
    return { kind: 'fault', summary, notes: sentences };
  }
  // This comes first, so that the requests get their letters in the order in which they started.
  const further = describeFurther(interrupted, table);
  const summary = describePair(order, proof.pair, table);
  const notes = [describeProof(original, proof, table), ...describeFacts(original, proof.passing, table)];
  return { kind: 'race', summary, notes: [...notes, ...further, ...alsoFaults()] };
}

/** Describes what the faults did. The first sentence is the most important one, and becomes the summary. */
function describeFaults(trials: Trials, faults: readonly PlannedFault[], passing: Trial, table: Table): string[] {
  const { original, settleMs } = trials;
  const { order } = original;
  const interrupted = interruptedAccesses(original, faults, settleMs * 1000);
  // The direct effects are lost statements and lost notifications.
  const direct = [...describeLosses(order, table), ...describeUnheard(original, passing, table)];
  const passesWithout = describeNeed(faults, original);
  // Lead with the lost statement only if a single reset lost exactly one. A fault that ends several connections also
  // hits statements that do not matter, so the fault itself leads then.
  const isExact = direct.length === 1 && faults.length === 1 && faults[0]?.fault === resetConnection.name;
  // If the fault hit a routine statement, such as logging, any other statement would probably have served as well.
  const routine = lostAccesses(order).find((access) => access.transaction === undefined && order.isRoutine(access));
  const general = routine
    ? [`${table.nameOf(routine.work)} lost its connection to ${routine.database} partway through.`]
    : [];
  const late = describeLateReplies(faults, original, passing);
  const leading = isExact ? [...general, ...direct, passesWithout] : [...late, passesWithout, ...direct];
  const notes = [
    ...leading.slice(1),
    ...describeErrors(order, passing.order, table),
    ...describeOtherWrites(order, passing.order, interrupted, table),
    ...describeExpiry(order, table),
    ...describeSharedTransaction(order, table),
    ...describeIdleTransactions(original, table),
  ];
  if (table.marked.size === 0 && interrupted.length > 0)
    notes.unshift(`The fault came after ${listed(interrupted, (access) => table.mention(access))}.`);
  return [firstOf(leading), ...notes];
}

/**
 * Reports the facts and what the experiments showed, if the failure needs no fault and no race was proven.
 * @param remaining The pairs that may still be the cause.
 */
function unproven(trials: Trials, remaining: readonly Pair[], passing: Trial | undefined, table: Table): Finding {
  const { original } = trials;
  const { order } = original;
  // This must come first. It adds work to the table, and `describeFacts` looks at the work in the table.
  const experiments = [...describeControls(trials, original, table), ...describeRemaining(order, remaining, table)];
  const facts = [...describeFacts(original, passing, table), ...describeResentWrite(order, table)];
  // If no run passes, nothing suggests that a fact matters.
  const lead = passing === undefined ? undefined : facts.shift();
  const summary = lead === undefined ? 'No cause was proven.' : `Possible cause (not proven): ${lead}`;
  const notes = [...facts, ...experiments];
  if (trials.isExhausted) notes.push('Not every order of the conflicting statements was tried.');
  if (passing && remaining.length === 0)
    notes.push(...describeOtherWrites(order, passing.order, [...table.marked], table));
  notes.push(...describeIdleTransactions(original, table));
  if (passing) notes.push(...describeRepeatedValues(trials.narrate(original), trials.narrate(passing)));
  return { kind: 'unknown', summary, notes };
}

function describeNeed(faults: readonly PlannedFault[], trial: Trial): string {
  const noun = faults.every(isDelay) ? 'delay' : 'fault';
  return `The run passes without ${faults.length === 1 ? `this ${noun}` : `these ${noun}s`}: ${listFaults(faults, trial)}.`;
}

function listFaults(faults: readonly PlannedFault[], trial: Trial): string {
  return listed(faults, (fault) => describeFault(fault, trial));
}

function listed<T>(items: readonly T[], describe: (item: T) => string): string {
  const names = items.slice(0, NAMES_MAX).map(describe).join('; ');
  return items.length > NAMES_MAX ? `${names}; and ${items.length - NAMES_MAX} more` : names;
}

/** Runs the requests one at a time without faults: first as they were called, then in reverse. Returns a run that passes. */
function findSerialPass(trials: Trials, { plan }: Trial): Trial | undefined {
  for (const permutation of [0, 1]) {
    const trial = trials.run({ ...plan, faults: [], processes: { ...plan.processes, order: permutation } });
    if (trial?.outcome === 'passes') return trial;
  }
  return undefined;
}

/** Says what the runs without faults have shown. */
function describeControls({ all }: Trials, original: Trial, table: Table): readonly string[] {
  const started = original.plan.faults.filter(({ name }) => original.faults.has(name));
  if (all.find(({ plan }) => plan.faults.length === 0)?.outcome === 'passes') {
    // With a single fault, the table can point at the statement that it delayed.
    if (started.length === 1) table.markDelayed();
    return [describeNeed(started, original)];
  }
  const serial = all.filter(({ plan }) => plan.faults.length === 0 && plan.processes?.order !== undefined);
  if (!serial[0]?.order.log.works.some(({ kind }) => kind === 'request')) return [];
  const has = (outcome: Trial['outcome']): boolean => serial.some((trial) => trial.outcome === outcome);
  const exception = has('passes') ? ', but not in every order' : '';
  if (has('fails')) return [`It also fails without faults, when the test's requests run one at a time${exception}.`];
  return has('passes') ? ["The run passes when the test's requests run one at a time."] : [];
}

/** If `access` ends a transaction, the write in it that conflicts with `other`. Otherwise `access` itself. */
function statementBehind(order: Order, access: Access, other: Access): Access {
  const own = order.find(access);
  if (own === undefined || !endsTransaction(own)) return own ?? access;
  return order.bodyOf(own).find((one) => isWrite(one) && conflicts(one, other)) ?? own;
}

/** For example `Cause: a race on items. A's SELECT (api.js:5) ran before B's UPDATE (api.js:6).` */
function describePair(order: Order, pair: Pair, table: Table): string {
  const access = order.get(pair.access);
  const commit = order.find(pair.commit) ?? pair.commit;
  const write = statementBehind(order, commit, access);
  const names = sharedNames(access, commit);
  const firstUse = ({ work }: Access): Moment | undefined =>
    order.accessesOf(work).find(({ touches }) => touches.some(({ name }) => names.includes(name)))?.sent;
  // The work that used the data first is called A.
  table.addColumns(
    isBefore(firstUse(commit), firstUse(access)) ? [commit.work, access.work] : [access.work, commit.work],
  );
  table.mark(commit, statementBehind(order, access, commit));
  // An SQL write that started first was missed only because it had not been committed yet.
  const wasUncommitted =
    !pair.sees && !order.isRedis(write.database) && isBefore(order.find(write)?.started, access.started);
  // The leader is the statement that decided what `access` sees (`order.ts`). A leader from an earlier step took the
  // transaction's snapshot.
  const isSnapshot = order.leaderOf(access).sent.step !== access.sent.step;
  const verb = `${isSnapshot ? 'used a snapshot from' : 'ran'} ${pair.sees ? 'after' : 'before'}`;
  const committed = write !== commit || wasUncommitted ? ' was committed' : '';
  const prefix = access.touches.some(({ kind }) => kind === 'key') ? 'the key ' : '';
  return `Cause: a race on ${prefix}${names.slice(0, NAMES_MAX).join(', ')}. ${table.mention(access)} ${verb} ${table.mention(write)}${committed}.`;
}

function describeProof(original: Trial, { pair: { access }, passing }: Proof, table: Table): string {
  const proof = 'With only these two in the other order, the failure goes away';
  if (!hasOtherReply(access, original, passing)) return `${proof}.`;
  const failingText = original.order.get(access).reply?.text ?? '';
  const passingText = passing.order.get(access).reply?.text ?? '';
  const [failingPart, passingPart] = cutAtDifference(failingText, passingText, RESULT_LENGTH_MAX);
  // The table already shows the failing result, unless it is cut before the difference.
  const difference = failingPart === failingText ? passingPart : `${passingPart} instead of ${failingPart}`;
  const result = failingText === passingText ? 'a different result' : difference;
  return `${proof}, and ${table.nameOf(access.work)}'s ${verbOf(access)} returns ${result}.`;
}

function describeRemaining(order: Order, pairs: readonly Pair[], table: Table): readonly string[] {
  if (pairs.length === 0) return [];
  const describe = ({ access, commit, sees }: Pair): string =>
    `${table.mention(access)} ran ${sees ? 'after' : 'before'} ${table.mention(order.find(commit) ?? commit)}`;
  return [`Unlike in a passing run, ${listed(pairs, describe)}.`];
}
