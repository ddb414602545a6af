import { packageNameOf } from '../modules/packages.js';
import { isOwnFile, isPackageFile } from '../modules/source-places.js';
import type { Obstacle, Obstacles, Process } from '../process.js';
import { framesIn, guardsOf, packageFrames, type Frame } from './call-stack.js';
import { placeholder } from './placeholder.js';
import { featureRemedy, packageRemedy } from './remedies.js';

/** What `ProcessObstacles` needs from its process. */
interface Control {
  /** The user's file and line that led to the current call. */
  currentPlace(): string;
  /** Fails the run with the report, and throws. */
  stop(): never;
}

const OBSTACLES_MAX = 10;
/** Ends a loop whose condition is a placeholder. */
const PLACEHOLDER_USES_MAX = 10_000;
const CAUSES_MAX = 10;

/** Tells a probe from a use of something that cannot be simulated, and collects the uses for one report. */
export class ProcessObstacles implements Obstacles {
  /** The compiled code of each module that has been loaded. */
  readonly codeByFile = new Map<string, string>();
  /** The modules that are being evaluated, innermost last. */
  readonly loading: string[] = [];
  /** The addons that were loaded as placeholders and have not been called. */
  readonly idleAddons = new Set<string>();
  /** The probes that may explain a failure of the process, each with the number of modules that were loading. */
  readonly suspects = new Map<string, { readonly depth: number; readonly error?: Error }>();
  readonly unseenErrors = new Set<Error>();
  /** The description of each use, by API and calling package. */
  private readonly uses = new Map<string, string>();
  /** The error of each probe. If the program does not handle the error, the probe was a use. */
  private readonly probes = new WeakMap<object, readonly [name: string, description: string]>();
  private placeholderUses = 0;

  constructor(
    private readonly process: Process,
    private readonly control: Control,
  ) {}

  /** Whether the run must fail at the end of the current callback. */
  get hasUse(): boolean {
    return this.uses.size > 0;
  }

  get isLoadingPackage(): boolean {
    const file = this.loading.at(-1);
    return file !== undefined && isPackageFile(file) && file !== this.process.modules.commonJs.mainFile;
  }

  get isPackageCalling(): boolean {
    return this.callers().length > 0;
  }

  frames(limit?: number): readonly Frame[] {
    return framesIn(this.codeByFile, limit);
  }

  meet(obstacle: Obstacle): object {
    const { blamesCaller = true, isHarmless = false } = obstacle;
    const frames = isHarmless ? this.frames() : blamesCaller && this.isLoadingPackage ? this.callers() : [];
    if (frames.some((frame) => guardsOf(frame).length > 0)) throw this.probe(obstacle);
    this.addUse(...this.describe(obstacle));
    if (this.loading.length === 0 || this.uses.size >= OBSTACLES_MAX) this.control.stop();
    return placeholder(() => {
      if (++this.placeholderUses > PLACEHOLDER_USES_MAX) this.control.stop();
    });
  }

  probe(obstacle: Obstacle, error: Error = new Error(`${obstacle.what} cannot be simulated`)): Error {
    const [name, description] = this.describe(obstacle);
    this.probes.set(error, [name, description]);
    this.list(name);
    if (obstacle.isHarmless !== true) this.suspects.set(name, { depth: this.loading.length, error });
    return error;
  }

  /** Adds a probe to the hunt's warning, unless Orrery's own library caused it. */
  list(name: string): void {
    if (!this.loading.some(isOwnFile)) this.process.system.probes.add(name);
  }

  /** Called for an error that the program did not handle. */
  unhandled(error: unknown): void {
    for (let count = 0; count < CAUSES_MAX && error instanceof Error; count++, error = error.cause) {
      const probe = this.probes.get(error);
      if (probe !== undefined) this.addUse(...probe);
    }
  }

  /** Called at the end of a callback, and of the process. */
  checkUnseenErrors(): void {
    if (this.unseenErrors.size === 0) return;
    for (const error of this.unseenErrors) this.unhandled(error);
    this.unseenErrors.clear();
  }

  /** Called for `process.exit()`. A package that exits after a probe has not done without the API. */
  exiting(): void {
    if (!this.isLoadingPackage) return;
    for (const { depth, error } of this.suspects.values()) if (depth === this.loading.length) this.unhandled(error);
  }

  /** A program that has survived the callback of a probe's error has handled that error. */
  startCallback(): void {
    for (const [name, { error }] of this.suspects) if (error !== undefined) this.suspects.delete(name);
  }

  /** Starts the report of a failure with the probe that may have caused it. A missing export causes a TypeError. */
  suspectOf(thrown?: unknown): string {
    const found = [...this.suspects].findLast(([, { error }]) => error !== undefined || thrown instanceof TypeError);
    return found === undefined ? '' : `after ${found[0]} could not be simulated: `;
  }

  /** Called when the innermost module has loaded. It has evidently coped with its probes. */
  clearSuspects(): void {
    for (const [name, { depth }] of this.suspects) if (depth >= this.loading.length) this.suspects.delete(name);
  }

  addUse(name: string, description: string): void {
    if (!this.uses.has(name)) this.uses.set(name, description);
  }

  /** Continues a remedy with advice about the package that is calling, if there is one. */
  callerRemedy(): string {
    const callers = this.callers();
    const names = new Set(callers.map(({ file }) => packageNameOf(file)!));
    if (names.size === 0) return '';
    if (names.size === 1) return `, or ${packageRemedy(callers[0]!.file, this.process.mainFile)}`;
    // The user has chosen only the outermost package.
    return `, or ${featureRemedy([...names].at(-1)!)} (the call comes from ${[...names][0]})`;
  }

  report(): string {
    const all = [...this.uses.values()];
    const parts = all.map((text, index) => (index === 0 ? text : `Obstacle ${index + 1} of ${all.length}: ${text}`));
    const idle = [...this.idleAddons].filter((name) => !this.uses.has(name));
    if (idle.length > 0) parts.push(`Also loaded, and refused if called: ${idle.join(', ')}`);
    return parts.join('. ');
  }

  private describe({ what, remedy, blamesCaller = true }: Obstacle): readonly [name: string, description: string] {
    const caller = blamesCaller ? this.callers()[0] : undefined;
    const description = `${what} cannot be simulated (${this.control.currentPlace()}); ${remedy}`;
    if (caller === undefined) return [what, description];
    return [`${what} in ${packageNameOf(caller.file)}`, description + this.callerRemedy()];
  }

  private callers(): readonly Frame[] {
    return packageFrames(this.frames()).filter(({ file }) => !isOwnFile(file));
  }
}
