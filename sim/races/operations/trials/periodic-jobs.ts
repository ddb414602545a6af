// Adds the serial order in which a periodic job runs after both operations. A serial trial pauses between its operations, so a
// job that sums up new orders every second runs twice. After two concurrent operations it runs once. That difference is no race.
//
// The run with the job last must not excuse a real bug, so it is rejected in two cases. The job may have overlapped
// with conflicting work (`mayHaveRaced`). Or only the job may stop the second operation, as when an order can be cancelled until
// the job has marked it as paid (`jobStopsSecond`).
import { isBefore, startOf, type Access, type Moment } from '../../access/access.js';
import { endsTransaction, isWrite } from '../../access/conflicts.js';
import { firstOf, groupBy, lastOf, type NonEmpty } from '../../../../runtime/collections/lists.js';
import { ConflictIndex } from './conflict-index.js';
import { statusesOf, type Polls, type Trial, type TrialRun } from './trial.js';

/** The statements of a request, of a job, or of one round of background work. */
interface Round {
  readonly accesses: readonly Access[];
  /** False for a request, job or background work that an operation caused. */
  readonly isPeriodic: boolean;
  readonly startMs: number;
  readonly endMs: number;
}

/** Runs a trial on a boot that tracks the owners of statements. */
type Recorder = (trial: Trial) => Promise<TrialRun>;

/** Long enough for a reply to arrive, or for a pool to open a connection. */
const MARGIN_MS = 20;
const ATTEMPTS_MAX = 2;

/**
 * Repeats a serial run with the shortest possible pause between its operations. Returns undefined if no job ran in the original
 * pause, or if the new run is rejected.
 */
export async function runWithJobLast(serial: TrialRun, polls: Polls, record: Recorder): Promise<TrialRun | undefined> {
  if (!hasJobInPause(serial, polls)) return undefined;
  let delayMs = 0;
  for (let attempt = 1; ; attempt++) {
    // Time the first operation alone, to learn how long its own background work takes.
    const alone = await record({ operations: serial.trial.operations.slice(0, 1), timing: { delayMs, pauseMs: 0 } });
    const roundsAlone = roundsOf(alone.accesses, polls);
    if (!roundsAlone.some(({ isPeriodic }) => isPeriodic)) return undefined;
    const pauseMs = Math.max(0, ownEndMs(roundsAlone) - firstOf(alone.spans).endMs);
    const run = await record({ ...serial.trial, timing: { delayMs, pauseMs } });
    if (run.failure !== undefined) return undefined;
    const rounds = roundsOf(run.accesses, polls);
    const endMs = ownEndMs(rounds);
    const early = rounds.find(({ isPeriodic, startMs }) => isPeriodic && startMs < endMs);
    if (early === undefined || attempt === ATTEMPTS_MAX)
      return mayHaveRaced(rounds) || jobStopsSecond(serial, run, rounds, polls) ? undefined : run;
    // The job still ran before the operations had ended. Retry just after that round, far from the next one.
    delayMs = early.endMs - run.startMs;
  }
}

/** Whether a poller may have changed data during the pause of a serial order. */
function hasJobInPause({ spans: [first, second], accesses }: TrialRun, polls: Polls): boolean {
  if (first === undefined || second === undefined) return false;
  const paused = accesses.filter(({ sent }) => sent.atUs > first.endMs * 1000 && sent.atUs < second.startMs * 1000);
  return paused.some(({ shape }) => polls.has(shape)) && paused.some(hasWritten);
}

/**
 * Whether the job changes what the operations themselves do: their statuses, their writes or their requests. If one operation
 * is sent twice, it may make a different write without the job, such as an update in place of an insert. It must not make the
 * same write or request more often.
 */
function jobStopsSecond(jobBetween: TrialRun, jobLast: TrialRun, jobLastRounds: Round[], polls: Polls): boolean {
  if (statusesOf(jobBetween) !== statusesOf(jobLast)) return true;
  const own = jobLastRounds.flatMap(({ isPeriodic, accesses }) => (isPeriodic ? [] : accesses));
  const shapes = new Set(own.map(({ shape }) => shape).filter((shape) => !polls.has(shape)));
  const effectsOf = ({ accesses, spans }: TrialRun): ReadonlyMap<string, readonly string[]> => {
    const writes = accesses.flatMap((access) => (shapes.has(access.shape) && hasWritten(access) ? access.shape : []));
    const calls = spans.flatMap(({ messages }) => messages).flatMap(({ call, place }) => (call ? place.subject : []));
    return groupBy([...writes, ...calls], (effect) => effect);
  };
  const withJobBetween = effectsOf(jobBetween);
  const isSentTwice = new Set(jobLast.trial.operations).size === 1;
  return [...effectsOf(jobLast)].some(([effect, { length }]) => {
    const expected = withJobBetween.get(effect)?.length;
    return expected === undefined ? !isSentTwice : length > expected;
  });
}

/** Whether a statement has changed data. A write that matched no row has not, and neither has `COMMIT` itself. `EXEC` has. */
export function hasWritten(access: Access): boolean {
  return isWrite(access) && access.reply?.isEmpty !== true && !isCommit(access);
}

/** `COMMIT` only repeats the writes of its transaction, whereas Redis's `EXEC` makes them. */
export function isCommit(access: Access): boolean {
  return endsTransaction(access) && !access.touches.some(({ kind }) => kind === 'key');
}

/** When the operations' own work ended. */
function ownEndMs(rounds: readonly Round[]): number {
  return rounds.reduce((latest, { isPeriodic, endMs }) => (isPeriodic ? latest : Math.max(latest, endMs)), 0);
}

/**
 * Splits the statements into rounds. Background work is periodic if it starts with a poll, or while a periodic round is busy on
 * the same node. A job from a queue is periodic if it sends only polls. A periodic round that changed nothing is left out, as on
 * a replica that did not get the lock.
 */
function roundsOf(all: readonly Access[], polls: Polls): Round[] {
  const isPoll = ({ shape }: Access): boolean => polls.has(shape);
  const statements = all.filter(({ touches }) => touches.length > 0);
  const parts = [...groupBy(statements, ({ work }) => work.id).values()].flatMap(splitLoop);
  /** By node: until when a periodic job that has found something to do is running. It may fork, as with `Promise.all`. */
  const busyUntilMs = new Map<string, number>();
  const rounds: Round[] = [];
  for (const accesses of parts.sort((a, b) => a[0].sent.order - b[0].sent.order)) {
    const [first] = accesses;
    const last = lastOf(accesses);
    const { kind, node } = first.work;
    const startMs = first.sent.atUs / 1000;
    const endMs = Math.ceil((last.reply ?? last).sent.atUs / 1000) + MARGIN_MS;
    const onlyPolls = accesses.every(isPoll);
    const untilMs = busyUntilMs.get(node) ?? 0;
    const isPolledOrForked = isPoll(first) || startMs < untilMs;
    const isPeriodic = (kind === 'background' && isPolledOrForked) || (kind === 'job' && onlyPolls);
    if (isPeriodic && !onlyPolls) busyUntilMs.set(node, Math.max(untilMs, endMs));
    if (!isPeriodic || accesses.some(hasWritten)) rounds.push({ accesses, isPeriodic, startMs, endMs });
  }
  return rounds;
}

/** A background loop starts a new round whenever it repeats its first statement. */
function splitLoop(chain: NonEmpty<Access>): NonEmpty<Access>[] {
  const [{ work, shape }] = chain;
  if (work.kind !== 'background') return [chain];
  const rounds: NonEmpty<Access>[] = [];
  for (const access of chain) {
    if (access.shape === shape) rounds.push([access]);
    else lastOf(rounds).push(access);
  }
  return rounds;
}

/** Whether a periodic round overlapped with conflicting work. Rounds that take turns under a lock do not overlap. */
function mayHaveRaced(rounds: readonly Round[]): boolean {
  let open: Round[] = [];
  for (const round of rounds.toSorted((a, b) => firstMoment(a).order - firstMoment(b).order)) {
    open = open.filter((other) => isBefore(firstMoment(round), lastMoment(other)));
    const rivals = open.filter(({ isPeriodic }) => isPeriodic || round.isPeriodic);
    const index = new ConflictIndex(rivals.flatMap(({ accesses }) => accesses));
    if (round.accesses.some((access) => index.conflictsWith(access))) return true;
    open.push(round);
  }
  return false;
}

/** A round that first waits for a lock starts when it has that lock. */
function firstMoment({ accesses }: Round): Moment {
  const first = firstOf(accesses);
  const onlyTakesLock = first.wait && !hasWritten(first);
  return onlyTakesLock ? (first.reply ?? first).sent : startOf(first);
}

/**
 * When a round ended, if it did. A write counts until its reply, but `COMMIT` only until its start, because it may release its
 * locks before it replies.
 */
function lastMoment({ accesses }: Round): Moment | undefined {
  const last = lastOf(accesses);
  return last.wait || hasWritten(last) ? last.reply?.sent : last.started;
}
