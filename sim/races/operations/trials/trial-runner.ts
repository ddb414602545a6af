// Runs one trial on a boot. `boot.run` is the simulation, which advances only when this file calls `runFor` or `runUntil`. A `slot`
// is an operation's index in the trial, and a `subject` is a kind of message, such as `db (UPDATE carts)`.
import { lateReplyFault } from '../../ordering/late-replies.js';
import { crashFault, holdFault, resetFault, type Message } from '../../ordering/messages.js';
import type { PlannedFault } from '../../../faults/plan.js';
import { itemAt } from '../../../../runtime/collections/lists.js';
import { required } from '../../../../runtime/assert.js';
import { NO_ACCESSES, type Access, type AccessLog } from '../../access/access.js';
import type { Boot } from './boot.js';
import { watchPools } from './pool-watch.js';
import {
  isDeep,
  isRace,
  type Hold,
  type Interruption,
  type Place,
  type Span,
  type Trial,
  type TrialRun,
} from './trial.js';

/** An operation that takes longer counts as hung. */
const RESPONSE_MS_MAX = 120_000;
/** A varied trial starts later, so that times in whole seconds differ, and each of its messages takes longer. */
const VARIED = { laterMs: 1_100, extraMs: 3 };
/** Long enough for a held message to reach its receiver. */
const ARRIVAL_MS = 3;
const RELEASE_POLL_MS = 5;
/** No caller is assumed to have a shorter timeout. */
const TIMEOUT_MS_MIN = 100;

/**
 * How long a trial waits for background work: after its first operation (`betweenMs`), and after its last one (`afterMs`). It
 * waits `healMs` after `Trial.later`, and for a busy connection. The trial lasts at least `leastMs`.
 */
export type Waits = Readonly<Record<'betweenMs' | 'afterMs' | 'healMs' | 'leastMs', number>>;

/** Starts a trial's operations, counts the servers' messages until the planned one comes, and injects the fault there. */
export class TrialRunner {
  /** One for each operation that has started. `finish` sets `endMs`. */
  private readonly spans: { startMs: number; endMs?: number; messages: Span['messages'][number][] }[] = [];
  /** How often each subject has been sent since the latest operation started. */
  private readonly counts = new Map<string, number>();
  /** The next fault. If its place is a reply, `replyConnection` is set once the request has been sent. */
  private awaited: { readonly kind: Interruption['kind']; readonly place: Place; replyConnection?: string } | undefined;
  /**
   * The messages that got a fault. The first belongs to the first operation. A meeting or a deep order adds
   * another.
   */
  private readonly interrupted: Message[] = [];
  /** Once an operation has timed out, the trial waits for no other. */
  private isStuck = false;
  private wasOnlyPaused = false;
  private wasThirdLast = false;
  private resumedAt: number | undefined;

  constructor(
    private readonly boot: Boot,
    private readonly trial: Trial,
    private readonly waits: Waits,
  ) {}

  /** Runs the operations, waits for their background work, and reads the outcome. Then it runs the trial's `later` operation. */
  run(): TrialRun {
    const { boot, trial } = this;
    const { run, collector } = boot;
    const startMs = run.nowMs;
    const earliestEndMs = startMs + this.waits.leastMs;
    if (trial.timing?.delayMs) run.runFor(trial.timing.delayMs);
    if (trial.isVaried) this.vary();
    boot.command({ observe: { type: 'trial-started' } });
    collector.results = [];
    const startUs = run.nowMs * 1000;
    boot.onMessage = (message) => this.note(message);
    const stopWatching = boot.watchServers();
    const serversWithUnreleased = watchPools(run, boot.servers);
    this.runOperations();
    run.runFor(Math.max(this.waits.afterMs, earliestEndMs - run.nowMs));
    const endMs = run.nowMs;
    boot.onMessage = undefined;
    run.endFaults();
    const serverChanges = stopWatching();
    const log = this.readChanges();
    // Reading the sessions takes time, so the outcome is taken first.
    const { outcome } = collector;
    const statements = {
      ...statementsOf(log, startUs),
      ...(!boot.isRecorded && { sessionValues: boot.sessions.read(log, this.waits.healMs) }),
    };
    const stuck = trial.operations.find((_, slot) => !this.hasEnded(slot));
    const failure = boot.failure() ?? (stuck && `${stuck} did not return within ${RESPONSE_MS_MAX / 1000} s`);
    const spans = this.spans.map((span) => ({ ...span, endMs: required(span.endMs, 'the end of an operation') }));
    const ended = {
      ...outcome,
      ...serverChanges,
      trial,
      startMs,
      endMs,
      spans,
      ...(failure === undefined ? statements : { accesses: [] }),
      interrupted: this.interrupted[0],
      secondHeld: isDeep(trial) ? this.interrupted[1] : undefined,
      resumedAt: this.resumedAt,
      wasThirdLast: this.wasThirdLast,
      wasOnlyPaused: this.wasOnlyPaused,
      failure,
    };
    if (failure !== undefined) return ended;
    if (trial.later !== undefined) return { ...ended, laterAccesses: this.runLater(trial.later) };
    return { ...ended, serversWithUnreleased: this.awaitReleases(serversWithUnreleased) };
  }

  /** A job may be using a connection at the moment, so this waits for it. Returns the servers that never release theirs. */
  private awaitReleases(unreleased: () => readonly string[]): readonly string[] {
    // A replay of a recorded boot must read the changes only once.
    let servers = this.boot.isRecorded ? [] : unreleased();
    if (servers.length === 0) return [];
    // `runUntil` checks only after socket or file events, and a release causes none. So this polls.
    for (let leftMs = this.waits.healMs; leftMs > 0 && servers.length > 0; leftMs -= RELEASE_POLL_MS) {
      this.boot.run.runFor(RELEASE_POLL_MS);
      servers = unreleased().filter((server) => servers.includes(server));
    }
    // A change log undoes only what it has read.
    this.readChanges();
    return servers;
  }

  private runLater(operation: string): readonly Access[] {
    const { boot } = this;
    const slot = this.trial.operations.length;
    const startUs = boot.run.nowMs * 1000;
    boot.command({ operation, slot, replica: 1 });
    boot.run.runUntil(() => this.hasEnded(slot), RESPONSE_MS_MAX);
    // Its background work must not reach into the next trial.
    boot.run.runFor(this.waits.healMs);
    // A change log undoes only what it has read. Unread notifications would also count for the next trial.
    return statementsOf(this.readChanges(), startUs).accesses;
  }

  private vary(): void {
    const { run } = this.boot;
    if (!this.trial.isOnTime) run.runFor(VARIED.laterMs);
    const params = { extraMs: VARIED.extraMs };
    run.inject({ name: 'slow', fault: 'slow-link', at: { ms: run.nowMs }, target: { kind: 'all' }, params });
  }

  /** Adds the databases' changes to the outcome, and returns the statements. */
  private readChanges(): AccessLog {
    const { boot, trial } = this;
    // A recorded run keeps its accesses for its report, unless it only serves to time a periodic job.
    const isKept = boot.isRecorded && trial.timing === undefined;
    const log = isKept || boot.run.hasStopped ? undefined : boot.run.takeAccessLog();
    boot.readChanges(log?.accesses);
    return log ?? NO_ACCESSES;
  }

  /** Starts the operations as the trial says: with a hold, together, or one after the other. Waits until all have returned. */
  private runOperations(): void {
    const { operations, interruption } = this.trial;
    const { run } = this.boot;
    if (interruption !== undefined) this.awaited = { kind: interruption.kind, place: interruption.place };
    if (interruption?.kind === 'hold' && operations.length === 1) this.holdReply(interruption);
    else if (interruption?.kind === 'hold' && interruption.deep) this.takeTurns(interruption, interruption.deep);
    else if (interruption?.kind === 'hold') this.interleave(interruption);
    else if (this.trial.startsTogether) for (const slot of operations.keys()) this.start(slot);
    else {
      for (const slot of operations.keys()) {
        if (slot > 0) {
          run.runFor(this.trial.timing?.pauseMs ?? this.waits.betweenMs);
          this.awaited = undefined;
        }
        this.start(slot);
        this.finish(slot);
      }
    }
    for (const slot of operations.keys()) this.finish(slot);
  }

  /** Starts the first operation, and runs until its message is held. If that message never comes, `interrupted` stays empty. */
  private runUntilHeld(): void {
    const { interrupted } = this;
    const { run } = this.boot;
    this.start(0);
    run.runUntil(() => interrupted.length > 0 || this.hasEnded(0), RESPONSE_MS_MAX);
    // The statement may belong to background work, and come after the operation has returned.
    run.runUntil(() => interrupted.length > 0, this.waits.betweenMs);
    this.awaited = undefined;
  }

  /** Holds a reply until its caller gives up: it sends the request again, or the operation returns without the reply. */
  private holdReply({ place, limitMs, needsTimeout = false }: Hold): void {
    const { run } = this.boot;
    this.runUntilHeld();
    if (this.interrupted.length === 0) return;
    // A request of the same kind that comes before any timeout could fire is a concurrent call, and not a retry.
    run.runFor(TIMEOUT_MS_MIN);
    const sent = this.counts.get(place.subject);
    const wasRunning = !this.hasEnded(0);
    const hasGivenUp = (): boolean => this.counts.get(place.subject) !== sent || (wasRunning && this.hasEnded(0));
    run.runUntil(hasGivenUp, limitMs);
    this.wasOnlyPaused = needsTimeout && !hasGivenUp();
    run.endFaults();
  }

  /** Runs the first operation up to its hold, then the second one, and then releases the first. */
  private interleave(hold: Hold): void {
    const { run } = this.boot;
    this.startSecond(hold.meeting);
    // If the second operation reaches the meeting, let that message arrive.
    if (this.runTurn(1, hold)) run.runFor(ARRIVAL_MS);
    this.awaited = undefined;
    run.endFaults();
  }

  /** Runs a deep order. The first operation finishes while the second is held, and a third runs before or after that. */
  private takeTurns(hold: Hold, { isNested, second, again }: Required<Hold>['deep']): void {
    const { run } = this.boot;
    this.startSecond(second?.place);
    this.runTurn(1, hold);
    if (again !== undefined) return this.overtakeAgain(hold, again);
    if (isNested) this.runThird(hold);
    if (this.interrupted.length === 1 && this.hasEnded(1) && this.hasEnded(2))
      this.resumedAt = this.spans[2]?.messages.length;
    // The second operation may be waiting for a lock of the first, and reach its place only afterwards.
    if (this.awaited && second) {
      const { place, skips } = second;
      this.awaited = { ...this.awaited, place: { ...place, occurrence: place.occurrence + skips } };
    }
    run.endFaults(1);
    this.runTurn(0, hold);
    this.runTurn(1, hold);
    if (!isNested) this.runThird(hold);
    this.awaited = undefined;
    run.endFaults();
  }

  /** Lets the first operation go on to its next hold, and runs the third one there. */
  private overtakeAgain(hold: Hold, place: Place): void {
    const { run } = this.boot;
    const occurrence = place.occurrence + (this.counts.get(place.subject) ?? 0);
    if (this.interrupted.length > 0) this.awaited = { kind: 'hold', place: { ...place, occurrence } };
    run.endFaults();
    run.runUntil(() => this.interrupted.length > 1 || this.hasEnded(0), hold.limitMs);
    this.runThird(hold);
    run.endFaults();
  }

  /** Runs the first operation up to its hold, and starts the second one, which will be held at `place`. */
  private startSecond(place: Place | undefined): void {
    this.runUntilHeld();
    if (place !== undefined && this.interrupted.length > 0) this.awaited = { kind: 'hold', place };
    this.start(1);
  }

  private runThird(hold: Hold): void {
    if (this.trial.operations.length < 3) return;
    this.awaited = undefined;
    const isAnyHeld = hold.deep?.isNested === true || this.interrupted.length > 1;
    this.wasThirdLast = !isAnyHeld && this.hasEnded(0) && this.hasEnded(1);
    this.start(2);
    this.runTurn(2, hold);
  }

  /** Waits for an operation and its background work, unless it is blocked or held. Returns whether it is the second, and held. */
  private runTurn(slot: number, { limitMs, settleMs }: Hold): boolean {
    const { run } = this.boot;
    const untilMs = run.nowMs + limitMs;
    const isHeld = (): boolean => slot === 1 && this.interrupted.length > 1;
    run.runUntil(() => isHeld() || this.hasEnded(slot), limitMs);
    return run.runUntil(isHeld, Math.min(untilMs - run.nowMs, settleMs));
  }

  private start(slot: number): void {
    const { boot, trial } = this;
    this.counts.clear();
    this.spans.push({ startMs: boot.run.nowMs, messages: [] });
    const replica = trial.isOnSecondReplica || (trial.isAcross && slot > 0) ? 2 : 1;
    boot.command({ operation: itemAt(trial.operations, slot), slot, replica });
  }

  /** Waits for an operation to return, and notes the time in its span. */
  private finish(slot: number): void {
    const { run } = this.boot;
    if (!this.isStuck) run.runUntil(() => this.hasEnded(slot), RESPONSE_MS_MAX);
    if (!this.hasEnded(slot)) this.isStuck = true;
    itemAt(this.spans, slot).endMs ??= run.nowMs;
  }

  private hasEnded(slot: number): boolean {
    return this.boot.collector.results.some((result) => result.slot === slot);
  }

  /** Records each request, and injects the fault if this is the awaited request or its reply. */
  private note(message: Message): void {
    const { awaited, counts } = this;
    const { type, subject, connection } = message;
    const isFileCall = type === 'file:call';
    if (type !== 'socket:request' && !isFileCall) {
      if (awaited && connection === awaited.replyConnection) this.interrupt(awaited.kind, message);
      return;
    }
    const occurrence = (counts.get(subject) ?? 0) + 1;
    counts.set(subject, occurrence);
    this.spans.at(-1)?.messages.push({ ...message, place: { subject, occurrence, ...(isFileCall && { isFileCall }) } });
    if (subject !== awaited?.place.subject || occurrence !== awaited.place.occurrence) return;
    if (awaited.place.isReply) awaited.replyConnection = connection;
    else this.interrupt(awaited.kind, message);
  }

  private interrupt(kind: Interruption['kind'], message: Message): void {
    this.awaited = undefined;
    this.interrupted.push(message);
    this.boot.run.inject(faultFor(kind, message, this.trial), message);
  }
}

function statementsOf(
  { accesses, sessions }: AccessLog,
  fromUs: number,
): Pick<TrialRun, 'accesses' | 'earlierAccesses' | 'sessions'> {
  const { own = [], earlier = [] } = Object.groupBy(accesses, ({ sent }) => (sent.atUs >= fromUs ? 'own' : 'earlier'));
  return { accesses: own, earlierAccesses: earlier.filter(({ sessionChanges }) => sessionChanges), sessions };
}

function faultFor(kind: Interruption['kind'], message: Message, trial: Trial): PlannedFault {
  if (kind !== 'hold') return kind === 'reset' ? resetFault(kind, message) : crashFault(message, message.at.node);
  if (isRace(trial)) return holdFault(kind, message);
  // Drop the fault's length, because `holdReply` decides when the hold ends.
  const { forMs: _, ...open } = lateReplyFault(message);
  return open;
}
