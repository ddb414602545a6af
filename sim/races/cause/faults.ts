// Finds out which injected faults a failure needs, by rerunning without each, and describes what they did to the statements.
// An example is "A's INSERT took effect, but the connection was lost before the reply arrived."
//
// `plan.faults` lists the planned faults, and `trial.faults` has those that really started.
import type { Access } from '../access/access.js';
import { endsTransaction, isWrite } from '../access/conflicts.js';
import type { PlannedFault } from '../../faults/plan.js';
import { describeTarget } from '../../trace/trace-lines.js';
import { cut } from '../../explanation/format/short-value.js';
import { describeTrigger } from '../../explanation/format/story-lines.js';
import { groupBy } from '../../../runtime/collections/lists.js';
import type { Order } from './order.js';
import { durationText, type Table } from './table.js';
import { periodOf, type Trial, type Trials } from './trials.js';

/** If more faults than this seem necessary, they probably matter only by shifting the timing, so none is blamed. */
const FAULTS_MAX = 3;
const MENTIONS_MAX = 2;
const STATEMENT_LENGTH_MAX = 160;

/** Faults that change only the timing. TCP turns a lost or reordered packet into a delay. */
const DELAY = /^(slow-|latency-|hold)|^(pause|stalled-disk|bandwidth|clog|drop|duplicate|reorder)$/;

export function isDelay({ fault }: PlannedFault): boolean {
  return DELAY.test(fault);
}

/** Returns the faults that the failure needs, except for delays. The run passes if any one of them is removed. */
export function findNeededFaults(trials: Trials, original: Trial): readonly PlannedFault[] {
  const outcomeWith = (faults: readonly PlannedFault[]): string | undefined =>
    trials.run({ ...original.plan, faults })?.outcome;
  if (outcomeWith([]) === 'fails') return [];
  let kept = original.plan.faults.filter(({ name }) => original.faults.has(name));
  const without = (fault: PlannedFault): PlannedFault[] => kept.filter((other) => other !== fault);
  // Remove the faults that do not matter first. Otherwise two faults that could each cause it would both seem needless.
  for (const fault of kept) if (!isDelay(fault) && outcomeWith(without(fault)) === 'fails') kept = without(fault);
  const suspects = kept.filter((fault) => !isDelay(fault));
  return suspects.length > FAULTS_MAX ? [] : suspects.filter((fault) => outcomeWith(without(fault)) === 'passes');
}

/**
 * Whether the faults cause the failure by themselves. Any fault shifts the timing, and can expose a race that way. So the
 * run must also fail with them, and pass without them, when requests take turns (`processes.order`).
 */
export function areSufficient(trials: Trials, faults: readonly PlannedFault[]): boolean {
  const { plan } = trials.original;
  const serial = { ...plan, processes: { order: 0, ...plan.processes } };
  if (trials.run({ ...serial, faults })?.outcome !== 'fails') return false;
  return trials.run({ ...serial, faults: [] })?.outcome === 'passes';
}

/** Says what a fault did and when, as in `api crashed at 120 ms`. */
export function describeFault(planned: PlannedFault, trial: Trial): string {
  const { name, fault, at } = planned;
  const { startUs, endUs } = periodOf(trial, name);
  const node = ('on' in at ? at.node : undefined) ?? 'a node';
  const when = 'ms' in at ? `at ${durationText(startUs)}` : `when ${node} ${describeTrigger(at)}`;
  const isInstant = planned.forMs === 1;
  const lasting = isInstant ? '' : ` for ${durationText(endUs - startUs)}`;
  const target = describeTarget(planned, node);
  const effects: Readonly<Record<string, string>> = {
    'hold-message': `the connection stalled${lasting}`,
    'late-reply': `the reply came ${durationText(endUs - startUs)} late`,
    'reset-connection': 'the connection broke',
    'slow-statement': `a statement on ${target} was delayed${lasting}`,
    reset: `connections of ${target} broke`,
    crash: `${target} crashed`,
    pause: `${target} was paused${lasting}`,
  };
  return `${effects[fault] ?? `${fault} on ${target}${lasting},`} ${when}`;
}

/** The accesses whose connection ended before their reply was read. */
export function lostAccesses({ log }: Order): readonly Access[] {
  const ended = new Set(log.sessions.filter((session) => session.ended !== undefined).map(({ id }) => id));
  return log.accesses.filter(({ reply, session }) => reply?.received === undefined && ended.has(session));
}

/** Says what became of the statements that lost their connection, writes first. */
export function describeLosses(order: Order, table: Table): readonly string[] {
  const lost = lostAccesses(order).toSorted((a, b) => Number(isWrite(b)) - Number(isWrite(a)));
  return lost.slice(0, MENTIONS_MAX).map((access) => {
    const name = table.mention(access);
    if (access.started === undefined) return `The connection was lost before ${name} reached ${access.database}.`;
    if (order.commitOf(access) === access && isWrite(access) && hasCommitted(access))
      return `${name} took effect, but the connection was lost before the reply arrived.`;
    return `The connection ended during ${name}.`;
  });
}

/**
 * Returns the accesses that lost their connection. If there are none, returns the last access of each work that was running
 * when a fault started. A work still counts as running for `usualUs` after its end, because its response was in flight.
 */
export function interruptedAccesses(trial: Trial, needed: readonly PlannedFault[], usualUs: number): readonly Access[] {
  const { order } = trial;
  const lost = lostAccesses(order);
  if (lost.length > 0) return lost;
  return needed.flatMap(({ name }) => {
    const { startUs } = periodOf(trial, name);
    return order.log.works.flatMap((work) => {
      const last = order.accessesOf(work).findLast(({ sent }) => sent.atUs <= startUs);
      const endUs = work.kind === 'request' ? work.ended?.atUs : last?.reply?.sent.atUs;
      const wasOver = endUs !== undefined && endUs + usualUs < startUs;
      return last === undefined || wasOver ? [] : [last];
    });
  });
}

/** Shows the writes of the interrupted works that were committed more often than in the passing run, or less often. */
export function describeOtherWrites(
  failing: Order,
  passing: Order,
  interrupted: readonly Access[],
  table: Table,
): readonly string[] {
  const repeated = findRepeatedWrites(failing, passing, interrupted)
    .slice(0, MENTIONS_MAX)
    .map(({ first, again }) => `${table.mention(first)} was committed, and ${table.mention(again)} repeated it.`);
  const missing = findMissingWrites(failing, passing, interrupted)
    .slice(0, MENTIONS_MAX)
    .map(({ text }) => `Only the passing run commits ${cut(text, STATEMENT_LENGTH_MAX)}`);
  return [...repeated, ...missing];
}

type Repeat = Readonly<Record<'first' | 'again', Access>>;

/** The writes that an interrupted work had committed, and that a later attempt committed again. Routine ones come last. */
function findRepeatedWrites(failing: Order, passing: Order, interrupted: readonly Access[]): readonly Repeat[] {
  const passingWrites = writesByShape(passing);
  const routineLast = ({ first }: Repeat): number => Number(failing.isRoutine(first));
  return [...writesByShape(failing)]
    .flatMap(([shape, writes]) => {
      // A shape that the passing run never commits is a different path, and not a repeat.
      const usual = passingWrites.get(shape);
      if (usual === undefined || writes.length <= usual.length) return [];
      const first = writes.findLast((write) =>
        interrupted.some(({ work, sent }) => work.id === write.work.id && write.sent.order <= sent.order),
      );
      // A routine write, such as logging, counts only if the fault interrupted that very write.
      if (first === undefined || (failing.isRoutine(first) && !interrupted.includes(first))) return [];
      const later = writes.slice(writes.indexOf(first) + 1).filter(({ work }) => work.label === first.work.label);
      // A retry may have other parameters, such as a new id. After a lost connection, any extra write counts as one.
      const again =
        later.find(({ text }) => text === first.text) ??
        later.find((write) => !passing.find(write) && lostAccesses(failing).length > 0);
      return again === undefined ? [] : { first, again };
    })
    .sort((a, b) => routineLast(a) - routineLast(b) || b.first.sent.order - a.first.sent.order);
}

/** The writes of interrupted requests and of background work that only the passing run committed. */
function findMissingWrites(failing: Order, passing: Order, interrupted: readonly Access[]): readonly Access[] {
  const failingWrites = writesByShape(failing);
  const isInterrupted = (write: Access): boolean => interrupted.some(({ work }) => work.id === write.work.id);
  return [...writesByShape(passing)]
    .filter(([shape, writes]) => writes.length > (failingWrites.get(shape)?.length ?? 0))
    .flatMap(([shape, writes]) => {
      // Choose which write of this shape is the missing one. Ids of jobs depend on the order in which they ran, so
      // compare texts first. If that does not single one out, take the first whose counterpart did not commit.
      const texts = new Set(failingWrites.get(shape)?.map(({ text }) => text));
      const absent = writes.filter(({ text }) => !texts.has(text));
      return absent.length === 1 ? absent : (writes.find((write) => !hasCommitted(failing.find(write))) ?? []);
    })
    .filter((write) => !passing.isRoutine(write) && (isInterrupted(write) || write.work.kind !== 'request'))
    .sort((a, b) => a.sent.order - b.sent.order);
}

/** Shows a write that was sent again after the application had stopped waiting for its reply, as it does on a timeout. */
export function describeResentWrite(order: Order, table: Table): readonly string[] {
  const lostWrites = lostAccesses(order).filter((access) => isWrite(access) && access.started && !access.transaction);
  for (const first of lostWrites) {
    const again = order.log.accesses.find(
      (one) => one !== first && one.text === first.text && one.sent.order > first.sent.order && hasCommitted(one),
    );
    if (again !== undefined)
      return [
        `${table.mention(first)} reached ${first.database}, but its reply was never read, and ${table.mention(again)} repeated it.`,
      ];
  }
  return [];
}

/** Whether the server answered without an error, and also committed the access's transaction if it has one. */
export function hasCommitted(access: Access | undefined): boolean {
  if (access?.reply === undefined || access.reply.errorCode !== undefined) return false;
  return access.transaction === undefined || access.transaction.outcome === 'committed';
}

/** The committed writes that changed something, by their *shape*: the text without parameters. */
function writesByShape({ log }: Order): ReadonlyMap<string, readonly Access[]> {
  const writes = log.accesses.filter(
    (access) => isWrite(access) && hasCommitted(access) && !access.reply?.isEmpty && !endsTransaction(access),
  );
  return groupBy(writes, ({ shape }) => shape);
}
