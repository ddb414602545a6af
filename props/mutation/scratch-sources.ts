import { cpSync, readdirSync, readFileSync, utimesSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { plant, type Mutation } from './corpus.js';
import { ScratchBuild } from './scratch-build.js';

const DAY_MS = 86_400_000;

/** A temporary copy of the build and the sources, in which tests run with one bug at a time. */
export class ScratchSources extends ScratchBuild {
  constructor(projectRoot: string) {
    super(projectRoot);
    const built = readdirSync(join(this.root, 'dist'));
    const filter = (path: string): boolean => basename(path) !== 'node_modules';
    for (const name of readdirSync(projectRoot)) {
      if (built.includes(name) || /^(tsconfig|vitest)\./.test(name))
        cpSync(join(projectRoot, name), join(this.root, name), { recursive: true, filter });
    }
    // Tests import the build, which is faster, only while it is newer than every source file.
    const tomorrow = new Date(Date.now() + DAY_MS);
    utimesSync(join(this.root, 'dist/pure.tsbuildinfo'), tomorrow, tomorrow);
  }

  override async plant(bug: Mutation): Promise<() => void> {
    const restoreBuild = await super.plant(bug);
    const read = (file: string): string => readFileSync(join(this.projectRoot, file), 'utf8');
    const planted = plant(bug, read);
    for (const [file, text] of planted) writeFileSync(join(this.root, file), text);
    return () => {
      restoreBuild();
      for (const file of planted.keys()) writeFileSync(join(this.root, file), read(file));
    };
  }
}
