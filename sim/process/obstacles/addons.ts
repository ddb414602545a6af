import { basename } from 'node:path';
import { packageNameOf } from '../modules/packages.js';
import { replacementRemedy } from '../modules/replaced-modules.js';
import { isPackageFile, shortPath } from '../modules/source-places.js';
import type { Obstacle, Process } from '../process.js';
import { guardsOf, packageFrames, type Frame } from './call-stack.js';
import type { ProcessObstacles } from './obstacles.js';
import { passwordAddon } from './password-hashes.js';
import { placeholder } from './placeholder.js';
import { packageRemedy } from './remedies.js';

/** The code of the error for a guarded load. Node uses it under `--no-addons`. */
export const ADDON_ERROR = 'ERR_DLOPEN_DISABLED';

/** These packages only hold or find the addon of another package. */
const HELPER_PACKAGE = /\b(linux|darwin|win32)|^node-gyp-build|^bindings$|^@neon-rs\/load$/;

/** By package, the functions of an addon that only change its settings. Applications call them while they start. */
const TUNING_FUNCTIONS = new Map([['sharp', ['cache', 'concurrency', 'simd', 'block']]]);

interface Addon extends Obstacle {
  /** The package whose JavaScript wraps the addon. */
  readonly owner: string | undefined;
}

/** Loads native addons. A caller that can fall back to JavaScript gets an error, and any other gets a placeholder. */
export class Addons {
  /** The `import()` call whose modules are being evaluated. It is no longer on the stack. */
  importer: Frame | undefined;
  /** An addon that was denied to a package that is still loading. */
  private pending: { readonly addon: Addon; readonly hasPlaceholder: boolean } | undefined;
  private readonly ownersWithoutFallback = new Set<string | undefined>();

  constructor(
    private readonly process: Process,
    private readonly obstacles: ProcessObstacles,
  ) {}

  load(file: string): object {
    const { obstacles } = this;
    const addon = this.describe(file);
    const supported = passwordAddon(this.process, file);
    if (supported !== undefined) return supported;
    if (!this.ownersWithoutFallback.has(addon.owner) && this.isGuarded()) {
      if (obstacles.isLoadingPackage) this.pending = { addon, hasPlaceholder: false };
      const error = new Error(`the native addon ${basename(file)} cannot be simulated`);
      throw obstacles.probe(addon, Object.assign(error, { code: ADDON_ERROR }));
    }
    if (this.isLoading(addon)) this.pending = { addon, hasPlaceholder: true };
    obstacles.list(addon.what);
    obstacles.idleAddons.add(addon.what);
    // Wrappers such as sharp configure their addon while they load.
    const onUse = (called = ''): void => {
      if (!this.isLoading(addon) && !TUNING_FUNCTIONS.get(addon.owner ?? '')?.includes(called)) this.refuseUse(addon);
    };
    return placeholder(onUse, () => obstacles.suspects.set(addon.what, { depth: 0 }));
  }

  /** Called after a package's module has loaded. */
  moduleLoaded(): void {
    if (this.pending !== undefined && !this.isLoading(this.pending.addon)) this.pending = undefined;
  }

  /**
   * Called after a package's module has thrown. Many packages try several addons, and then throw an error of their own.
   * Returns true if the module should be evaluated again, now with a placeholder.
   */
  moduleFailed(): boolean {
    const { pending } = this;
    if (pending === undefined || !this.process.isAlive) return false;
    if (this.isGuarded()) {
      this.moduleLoaded();
      return false;
    }
    const { what, remedy, owner } = pending.addon;
    if (pending.hasPlaceholder) this.process.refuse(what, remedy, false);
    this.pending = { ...pending, hasPlaceholder: true };
    this.ownersWithoutFallback.add(owner);
    return true;
  }

  /** The user's last line may be unrelated to a call that a framework makes, so the message names the calling package. */
  private refuseUse(addon: Addon): void {
    const names = packageFrames(this.obstacles.frames()).map(({ file }) => packageNameOf(file));
    const caller = names.find((name) => name !== addon.owner);
    const origin = caller === undefined ? '' : ` (the call comes from ${caller})`;
    this.obstacles.meet({ ...addon, remedy: addon.remedy + origin });
  }

  private isLoading({ owner }: Addon): boolean {
    const { isLoadingPackage, loading } = this.obstacles;
    return isLoadingPackage && owner !== undefined && loading.some((file) => packageNameOf(file) === owner);
  }

  /** A guard around one of the user's own modules does not count. It is a general error handler and not a fallback. */
  private isGuarded(): boolean {
    const { importer, obstacles } = this;
    const frames = obstacles.frames();
    const userFile = frames[packageFrames(frames).length]?.file;
    const end = frames.findIndex(
      ({ file }, index) => frames[index - 1]?.file === (userFile ?? '') && file !== userFile,
    );
    if (frames.slice(0, end === -1 ? undefined : end).some((frame) => guardsOf(frame).includes('try'))) return true;
    if (importer === undefined || !obstacles.loading.every(isPackageFile)) return false;
    return guardsOf(importer).some((guard) => guard !== 'promise');
  }

  private describe(file: string): Addon {
    const { cwd, mainFile } = this.process;
    if (packageNameOf(file) === undefined) {
      const remedy = replacementRemedy(file.replace(cwd, '.'));
      return { what: `the native addon ${shortPath(file)}`, remedy, blamesCaller: false, owner: undefined };
    }
    const files = [file, ...packageFrames(this.obstacles.frames()).map((frame) => frame.file)];
    const wrapper = files.find((each) => packageNameOf(each)?.match(HELPER_PACKAGE) === null) ?? file;
    const owner = packageNameOf(wrapper);
    const what = `the native addon ${basename(file)} of the package ${owner}`;
    return { what, remedy: packageRemedy(wrapper, mainFile), blamesCaller: false, owner };
  }
}
