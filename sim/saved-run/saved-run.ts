import { existsSync } from 'node:fs';
import { dirname, resolve } from 'node:path';
import type { Artifact } from '../artifact/artifact.js';
import { BadInputError } from '../artifact/bad-input.js';
import { madeByThis } from '../artifact/made-by.js';
import { runSpecOf } from '../artifact/regressions.js';
import { NO_FINGERPRINT } from '../hunt/outcomes/died-seed.js';
import type { OpenedScenario } from '../loading/opened-scenario.js';
import type { RunCase } from '../minimise/index.js';
import { PlacedRun } from '../placement/placed-run.js';
import type { Violation } from '../properties/property.js';
import type { RunResult } from '../run.js';
import type { Scenario } from '../scenario.js';
import { limitsOf, rerun } from './rerun.js';
import { verdictOf, type ReplayVerdict } from './verdict.js';

const VERSION_NAMES = [
  ['orrery', 'orrery'],
  ['node', 'Node'],
  ['zoneData', 'the time zone data'],
] as const;

/** The outcome of `SavedRun.rerun`. `hang` says why the run did not finish. */
export type Rerun =
  | { readonly scenario: Scenario; readonly result: RunResult }
  | { readonly hang: string; readonly wallMs: number };

/** The run in an artifact. It finds the run's scenario, runs it again, and compares the result with the saved one. */
export class SavedRun {
  /** @param open Opens a scenario by its built-in name, or as `FILE#EXPORT`. The simulator knows no built-in scenarios. */
  constructor(
    readonly file: string,
    readonly artifact: Artifact,
    private readonly open: (text: string) => Promise<OpenedScenario>,
  ) {}

  /** The inputs that repeat the run. */
  get spec(): RunCase {
    return runSpecOf(this.artifact);
  }

  /** The violation that the run was saved for, if it has one. */
  get violation(): Violation | undefined {
    const { violations, minimised } = this.artifact;
    return violations.find(({ property }) => property === minimised?.property) ?? violations[0];
  }

  /** Whether the run hung or ended its thread. The artifact then records only where it stopped. */
  get hasDied(): boolean {
    return this.artifact.fingerprint === NO_FINGERPRINT;
  }

  /** The run as it was before it was minimised. Undefined if it was not minimised. */
  get original(): SavedRun | undefined {
    const { minimised, cause: _cause, regression: _regression, ...small } = this.artifact;
    const { arrivals: _arrivals, cutAtMs: _cut, digest: _digest, recordings: _recordings, ...shared } = small;
    return minimised && new SavedRun(this.file, { ...shared, ...minimised.original }, this.open);
  }

  /** The same run, continued to the end of its scenario. */
  get uncut(): SavedRun {
    const { cutAtMs: _cut, ...artifact } = this.artifact;
    return new SavedRun(this.file, artifact, this.open);
  }

  /** Throws `BadInputError` if the run did not finish. `consequence` continues the message after "so". */
  requireFinished(consequence?: string): void {
    if (!this.hasDied) return;
    const so = consequence === undefined ? '' : `, so ${consequence}`;
    throw new BadInputError(
      `${this.file}: this run did not finish${so}. Use \`orrery replay ${this.file}\` to see where it stopped.`,
    );
  }

  /** Opens the run's scenario, whose path is relative to the artifact. Throws a user error if that fails. */
  async openScenario(): Promise<OpenedScenario> {
    const { origin } = this.artifact.scenario;
    if (origin.kind === 'built-in') return this.open(origin.name);
    const source = resolve(dirname(this.file), origin.file);
    if (existsSync(source)) return this.open(`${source}#${origin.export}`);
    throw new BadInputError(
      `${this.file} needs the scenario ${source}, but there is no such file. The path is relative to the artifact, ` +
        'so move the artifact or the scenario back. To copy an artifact, use `orrery regressions FOLDER --keep ARTIFACT`.',
    );
  }

  /** Runs it on this build without the guard, and keeps the trace and the usage. `timeoutS` overrides the saved limit. */
  async rerun(timeoutS: number | undefined): Promise<Rerun> {
    const { reference } = await this.openScenario();
    const placed = await PlacedRun.load(reference, { kind: 'inline' }, false);
    const startedMs = performance.now();
    const limits = limitsOf(this.artifact, { timeoutS });
    const options = { keepTrace: true, trackUsage: true, maxSteps: limits.maxSteps };
    const outcome = await rerun(placed, reference, this.spec, options, {
      limits,
      isGuarded: false,
      mayDie: this.hasDied,
    });
    if ('hang' in outcome) return { hang: outcome.hang.violation.message, wallMs: performance.now() - startedMs };
    return { scenario: placed.scenario, result: outcome.ended.result };
  }

  /** Like `rerun`, for a run that is optional. Returns the reason if the run cannot finish here. */
  async tryRerun(timeoutS: number | undefined): Promise<RunResult | string> {
    try {
      const outcome = await this.rerun(timeoutS);
      return 'hang' in outcome ? outcome.hang : outcome.result;
    } catch (error) {
      return (error as Error).message;
    }
  }

  /** Compares a whole run, which has a trace, with the saved violation. Returns undefined if none was saved. */
  compare(result: RunResult): ReplayVerdict | undefined {
    const { violation } = this;
    return violation && verdictOf(this.artifact, violation, result);
  }

  /**
   * Lists what has changed since the run was saved, and can therefore explain another fingerprint.
   * @param showPath Formats the path of the scenario's file.
   */
  changes({ origin: now }: OpenedScenario, showPath: (file: string) => string): readonly string[] {
    const { madeBy, scenario } = this.artifact;
    const current = madeByThis();
    const changes = VERSION_NAMES.filter(([field]) => madeBy[field] !== current[field]).map(
      ([field, name]) => `${name} changed from ${madeBy[field]} to ${current[field]}`,
    );
    if (madeBy.build !== current.build) changes.push("Orrery's code has changed");
    if (scenario.origin.kind === 'file' && now.kind === 'file' && scenario.origin.hash !== now.hash)
      changes.push(`${showPath(now.sourceFile)} or a file that it uses has changed`);
    return changes;
  }

  /**
   * Warns about each database whose installed server is not the one that the artifact recorded.
   * @param isSavedRun False if options changed the run. The recorded replies then no longer fit.
   */
  serverWarnings({ recordings = {} }: RunResult, isSavedRun: boolean): readonly string[] {
    const advice = isSavedRun ? '. To replay the recorded replies, set ORRERY_DATABASES=recorded' : '';
    return Object.entries(recordings).flatMap(([node, { server }]) => {
      const recorded = this.artifact.recordings?.[node]?.server ?? server;
      if (recorded === server) return [];
      return `warning: ${node} ran ${recorded} and now runs ${server}, so the run may differ${advice}`;
    });
  }
}
