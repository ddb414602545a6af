// Compares what the trials write to the servers' files.
//
// The rule: a trial must write to each file what a serial order on a fresh boot writes, apart from noise. Otherwise the test
// fails until the file is accepted.
//
// A file is *output* if the server only appends lines to it, and never reads it. The lines are compared in any order, like outside
// calls. Any other file is *data*, and is compared whole. Orrery cannot restore data, so each trial then needs a fresh boot. That
// also holds for a file that idle servers write, because only trials on fresh boots meet the same rounds of their job.
import { groupBy } from '../../../runtime/collections/lists.js';
import type { AcceptList } from './outcome/accept-list.js';
import { allRows, withoutReplicas } from './outcome/collector.js';
import type { Comparison } from './outcome/comparison.js';
import {
  FileNoise,
  hideAlike,
  timelessKey,
  withoutClientPorts,
  type FileText,
  type MaskedText,
} from './outcome/file-noise.js';
import type { FileChange } from './trials/file-watch.js';
import type { BootKind } from './trials/lab.js';
import { hasFailed, variedTrial, type Trial, type TrialRun } from './trials/trial.js';

/** The part of a `Check` (`checks.ts`) that says what its trials are compared with. */
interface Check {
  readonly name: string;
  readonly kind: string;
  orders(isAcross: boolean): readonly Trial[];
}

/** A file in which a trial differs from the nearest serial order. */
export interface WrongFile {
  /** The name of the check. */
  readonly check: string;
  readonly trial: Trial;
  /** The texts that only the trial has. */
  readonly extra: readonly string[];
  readonly missing: readonly string[];
}

export class ServerFiles {
  /** By the file's entry for `accept`. Such a file fails the test already, and is compared no further. */
  readonly wrong = new Map<string, WrongFile>();
  private readonly written = new Set<string>();
  private readonly data = new Set<string>();
  private readonly ofIdleServers = new Set<string>();
  /** The `timelessKey` of each text that idle servers write. */
  private readonly idleTexts = new Set<string>();
  /** These files get no masks. A value that a periodic job changes would be taken for noise, and so would the digest of bytes. */
  private readonly exact = new Set<string>();
  private readonly noise = new FileNoise();
  /** The serial runs whose noise is known. */
  private readonly learnt = new WeakSet<TrialRun>();

  constructor(
    private readonly comparison: Comparison,
    private readonly accepted: AcceptList,
    private readonly run: (trial: Trial, kind: BootKind) => Promise<TrialRun>,
  ) {}

  /** Whether any file is being compared. */
  get areCompared(): boolean {
    return this.written.difference(this.wrong).size > 0;
  }

  /** The files because of which each trial needs a fresh boot. */
  get needingFreshBoots(): readonly string[] {
    return [...this.data.union(this.ofIdleServers).difference(this.wrong)];
  }

  note(run: TrialRun): void {
    const isIdle = run.trial.operations.length === 0;
    if (isIdle) for (const text of this.textsOf(run)) this.idleTexts.add(timelessKey(text));
    for (const { name, isOutput, isBinary } of this.changesOf(run)) {
      this.written.add(name);
      if (!isOutput) this.data.add(name);
      if (isIdle) this.ofIdleServers.add(name);
      if (isIdle || isBinary) this.exact.add(name);
    }
  }

  /** Compares the trials of a check with its serial orders, and adds to `wrong`. */
  async compare(check: Check, runs: readonly TrialRun[]): Promise<void> {
    // A brief check only repeats the trials of its pair, and cuts them short.
    if (check.kind === 'brief') return;
    for (const run of runs) {
      if (!this.areCompared || hasFailed(run) || run.wasOnlyPaused) continue;
      const allowed = await this.allowedRuns(check, run);
      if (this.differences(run, allowed).length === 0) continue;
      // Noise costs boots, so it is learnt only when it is needed.
      for (const order of allowed) await this.learnNoise(order);
      if (this.differences(run, allowed).length === 0) continue;
      // The difference may come from the servers' memory of earlier trials.
      const fresh = await this.run(run.trial, 'fresh');
      for (const [name, own] of groupBy(
        this.differences(fresh, await this.allowedRuns(check, fresh)),
        ({ name }) => name,
      )) {
        const { extra = [], missing = [] } = Object.groupBy(own, ({ isExtra }) => (isExtra ? 'extra' : 'missing'));
        const textsOf = (side: readonly FileText[]): string[] => side.map(({ text }) => text);
        this.wrong.set(name, { check: check.name, trial: run.trial, extra: textsOf(extra), missing: textsOf(missing) });
      }
    }
  }

  private async learnNoise(order: TrialRun): Promise<void> {
    if (this.learnt.has(order)) return;
    this.learnt.add(order);
    const maskable = this.textsOf(order).filter(({ name }) => !this.exact.has(name));
    this.noise.learn(maskable, this.textsOf(await this.run(variedTrial(order.trial), 'fresh')));
    // Each trial has had a fresh boot then, and a file of data would hold what earlier trials have left.
    if (this.needingFreshBoots.length > 0) return;
    const used = await this.run({ ...order.trial, waitsFully: true }, 'used');
    this.noise.learn(maskable, this.textsOf(used), { isUsed: true });
  }

  /**
   * The serial orders that are nearest to the trial's other writes. If a conflict or a fault has caused a refusal, the order without
   * the refused operations is a candidate too.
   */
  private async allowedRuns(check: Check, run: TrialRun): Promise<readonly TrialRun[]> {
    const isAcross = run.trial.isAcross ?? false;
    const candidates: TrialRun[] = [];
    for (const order of check.orders(isAcross)) candidates.push(await this.run(order, 'fresh'));
    const hasRefusal = candidates.every((order) => succeededIn(order).length > succeededIn(run).length);
    if (hasRefusal && check.kind !== 'repeated')
      candidates.push(await this.run({ operations: succeededIn(run) }, 'fresh'));
    const rowsOf = (one: TrialRun): TrialRun['rows'] => (hasRefusal ? one.rows : allRows(one));
    const distances = candidates.map((order) => this.comparison.differences(rowsOf(run), rowsOf(order)).length);
    return candidates.filter((_, index) => distances[index] === Math.min(...distances));
  }

  /** The masked texts in which a trial differs from the nearest of the allowed runs. */
  private differences(run: TrialRun, allowed: readonly TrialRun[]): readonly (FileText & { isExtra: boolean })[] {
    const masked = (one: TrialRun): readonly MaskedText[] =>
      this.noise.mask(this.textsOf(one), this.comparison.idNames(one.rows));
    const own = masked(run);
    const all = allowed
      .map(masked)
      .map((theirs) => [
        ...without(own, theirs).map((one) => ({ ...one, isExtra: true })),
        ...without(theirs, own).map((one) => ({ ...one, isExtra: false })),
      ]);
    // A held call on a file may be a periodic job's. That shifts its rounds, so it may write its usual text at other times.
    const isShifted = (one: FileText): boolean =>
      [run.interrupted, run.secondHeld].some((held) => held?.type === 'file:call') &&
      this.idleTexts.has(timelessKey(one));
    return (all.sort((a, b) => a.length - b.length)[0] ?? []).filter((one) => !isShifted(one));
  }

  private textsOf(run: TrialRun): readonly FileText[] {
    return this.changesOf(run).flatMap(({ name, path, text, isOutput }) => {
      // A name such as `api:/tmp/*.json` stands for many paths.
      const prefix = name.endsWith(path) ? '' : `${path}: `;
      const parts = isOutput ? text.split('\n').slice(0, -1) : [text];
      return parts.map((part) => ({ name, text: withoutClientPorts(withoutReplicas(prefix + part)) }));
    });
  }

  private changesOf({ fileChanges = [] }: TrialRun): readonly FileChange[] {
    return fileChanges.filter(({ name }) => !this.wrong.has(name) && !this.accepted.applyToName(name));
  }
}

function succeededIn({ results }: TrialRun): readonly string[] {
  return results.filter(({ isRefused }) => !isRefused).map(({ operation }) => operation);
}

/** Removes one of `texts` for each equal one in `others`. */
function without(texts: readonly MaskedText[], others: readonly MaskedText[]): readonly MaskedText[] {
  const keyOf = ({ name, text }: FileText): string => `${name}\0${text}`;
  const unmatched = groupBy(others, keyOf);
  return texts.flatMap((one) => {
    const equal = unmatched.get(keyOf(one));
    const index = equal?.findLastIndex((other) => hideAlike(one, other)) ?? -1;
    if (index < 0) return equal?.length ? { ...one, text: `${one.text} (${one.hidden.join(', ')})` } : one;
    equal?.splice(index, 1);
    return [];
  });
}
