// Runs trials, and boots the servers whenever that is needed. A boot is slow, so most trials reuse one after its databases have
// been restored. The servers' memory is not restored, so a doubtful result is checked on a fresh boot.
import type { Row } from '../../changes/change-log.js';
import { fromEventLoop } from '../../../process/microtasks.js';
import type { RunResult } from '../../../run.js';
import type { Scenario } from '../../../scenario.js';
import { EPOCH_MS, type Verdict } from '../scenario.js';
import { lastOf } from '../../../../runtime/collections/lists.js';
import { required } from '../../../../runtime/assert.js';
import { Boot } from './boot.js';
import { TrialRunner, type Waits } from './trial-runner.js';
import type { Trial, TrialRun } from './trial.js';

/**
 * A `used` trial may share its boot with earlier ones. A `fresh` trial gets a new boot. A `recorded` boot is fresh too, and keeps
 * what an artifact needs.
 */
export type BootKind = 'used' | 'fresh' | 'recorded';

/** A boot is replaced before the tokens from `setup` are likely to expire, its memory has grown much, or its pools are empty. */
const BOOT_MAX = { ms: 600_000, trials: 1_000, trialsWithUnreleased: 3 };
/** A trial waits at least this long for background work. */
const SETTLE_MS_MIN = 20;
/** A trial waits this many times as long as the background work has taken before, because a poller may start it later this time. */
const SETTLE_FACTOR = 3;
/** At first, a trial on a fresh boot allows this much time for its operations, in addition to their background work. */
const OPERATIONS_MS = 4_000;
/** If a trial overruns `period`, the new length is this many times that trial's length. */
const GROWTH_FACTOR = 1.5;

/** Thrown when `period` has grown. Later trials on fresh boots cannot be compared with the earlier, shorter ones. */
export class TrialsLengthened extends Error {}

export class Lab {
  boots = 0;
  trials = 0;
  /** How many trials the current boot has run. */
  trialsOfBoot = 0;
  /** All trials on fresh boots start at the same time and last equally long, so that they meet the same timers. */
  readonly period: { startMs: number; lengthMs: number };
  /** Changes before this time count as part of `setup`. */
  private setupUntilMs = 0;
  private boot: Boot | undefined;
  /** How many trials on the current boot have kept a connection of a pool. */
  private trialsWithUnreleased = 0;
  /** Whether the current boot has run an operation, and not only idle trials. */
  private hasRunOperation = false;
  /** The time until which the current boot may start another trial. Undefined if it must not run any more. */
  private usableUntilMs: number | undefined;
  /** By operation: the longest time from its return to its last write, which is how long its background work takes. */
  private readonly lagsMs = new Map<string, number>();
  /** The names of the application's own settings in PostgreSQL. */
  private readonly settings = new Set<string>();

  /** @param healMs The longest wait for background work. */
  constructor(
    private readonly scenario: Scenario,
    readonly healMs: number,
    private readonly onFailedRestore: (error: string) => void,
  ) {
    this.period = { startMs: 0, lengthMs: 2 * healMs + OPERATIONS_MS };
  }

  /**
   * Runs a trial on a boot of the given kind.
   * @throws TrialsLengthened if it ran on a fresh boot and took longer than `period`.
   */
  async run(trial: Trial, kind: BootKind): Promise<TrialRun> {
    const run = await this.runOnce(trial, kind);
    const lengthMs = run.endMs - run.startMs;
    const isCompared = run.failure === undefined && !run.wasOnlyPaused;
    if (kind === 'used' || !isCompared || lengthMs <= (trial.leastMs ?? this.period.lengthMs)) return run;
    this.period.lengthMs = Math.ceil(GROWTH_FACTOR * lengthMs);
    throw new TrialsLengthened();
  }

  private runOnce(trial: Trial, kind: BootKind): Promise<TrialRun> {
    return fromEventLoop(() => {
      const isRestored = kind === 'used' && this.restore();
      const failure = isRestored ? undefined : this.start(trial.isVaried ?? false, kind);
      if (failure !== undefined) {
        const nothing = { rows: [], results: [], uncompared: [], spans: [], accesses: [], interrupted: undefined };
        return { trial, failure, startMs: 0, endMs: 0, ...nothing };
      }
      this.trials++;
      this.trialsOfBoot++;
      this.hasRunOperation ||= trial.operations.length > 0;
      const run = new TrialRunner(this.currentBoot, trial, this.waitsFor(trial, kind)).run();
      if (run.serversWithUnreleased?.length) this.trialsWithUnreleased++;
      if (run.failure !== undefined || this.trialsWithUnreleased >= BOOT_MAX.trialsWithUnreleased) this.retire();
      return run;
    });
  }

  /** A full wait for background work lasts `healMs`. A trial on a used boot, or a brief one, usually waits only for `settleMs`. */
  private waitsFor(trial: Trial, kind: BootKind): Waits {
    const earlier = trial.operations.slice(0, Math.max(1, trial.operations.length - 1));
    const waitsFully = !trial.isBrief && (trial.waitsFully || kind !== 'used');
    return {
      // Keep the pause of a serial order short. An application may reject a double click only for a few seconds. After a
      // long pause both calls would succeed, and that outcome would then excuse a race in the guard.
      betweenMs: trial.interruption && waitsFully ? this.healMs : this.settleMs(...earlier),
      afterMs: waitsFully ? this.healMs : this.settleMs(...trial.operations),
      healMs: this.healMs,
      leastMs: trial.leastMs ?? (kind === 'used' || trial.isBrief ? 0 : this.period.lengthMs),
    };
  }

  /** How long to wait for the background work of these operations. */
  settleMs(...operations: string[]): number {
    const lagMs = operations.reduce((sum, name) => sum + (this.lagsMs.get(name) ?? 0), 0);
    return Math.min(this.healMs, Math.ceil(SETTLE_MS_MIN + SETTLE_FACTOR * lagMs));
  }

  /** Learns how long the background work of a serial trial's last operation takes, from the times at which `rows` were written. */
  noteLag({ trial, spans }: TrialRun, rows: readonly Row[]): void {
    const name = lastOf(trial.operations);
    const endMs = EPOCH_MS + lastOf(spans).endMs;
    const lagMs = rows.reduce((most, { writtenMs = 0 }) => Math.max(most, writtenMs - endMs), 0);
    this.lagsMs.set(name, Math.max(lagMs, this.lagsMs.get(name) ?? 0));
  }

  forgetLag(name: string): void {
    this.lagsMs.delete(name);
  }

  /** Says why connections have failed on the current boot. */
  advice(): readonly string[] {
    return this.currentBoot.run.advice();
  }

  /** Ends the recorded boot with a violation. */
  fail(verdict: Verdict): Promise<RunResult> {
    return fromEventLoop(() => this.currentBoot.fail(verdict));
  }

  /** The next trial gets a new boot. */
  retire(): void {
    this.usableUntilMs = undefined;
  }

  close(): void {
    this.boot?.run.dispose();
    this.boot = undefined;
  }

  private get currentBoot(): Boot {
    return required(this.boot, 'the current boot');
  }

  /** Prepares the current boot for another trial. Returns false if a new boot is needed. */
  private restore(): boolean {
    const { boot, usableUntilMs } = this;
    if (boot === undefined || usableUntilMs === undefined) return false;
    if (boot.run.nowMs >= usableUntilMs || this.trialsOfBoot >= BOOT_MAX.trials) return false;
    return boot.restore();
  }

  /** Boots the servers, runs `setup`, and lets them idle until `period` starts. Returns any failure. */
  private start(isVaried: boolean, kind: BootKind): string | undefined {
    this.close();
    this.boots++;
    this.trialsOfBoot = 0;
    this.trialsWithUnreleased = 0;
    this.hasRunOperation = false;
    this.boot = new Boot(this.scenario, kind === 'recorded', this.settings, (error) => {
      // If the idle servers' start-up changes cannot be undone, that costs only one more boot, and needs no warning.
      if (this.hasRunOperation) this.onFailedRestore(error);
    });
    const failure = this.boot.prepare(this.healMs, this.setupUntilMs, isVaried);
    // If what the idle servers did cannot be undone, boot again and count it as part of `setup`.
    if (failure === undefined && this.boot.idleUntil(this.period.startMs) === 'cannot-undo') {
      this.setupUntilMs = this.period.startMs;
      return this.start(isVaried, kind);
    }
    if (isVaried) this.boot.vary();
    const lifeMs = Math.max(BOOT_MAX.ms, 10 * this.healMs);
    this.usableUntilMs = kind !== 'recorded' && failure === undefined ? this.boot.run.nowMs + lifeMs : undefined;
    return failure;
  }
}
