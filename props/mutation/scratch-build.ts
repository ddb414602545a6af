import { cpSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { UsageError } from '../../terminal/usage-error.js';
import { plant, type Mutation } from './corpus.js';

/** A temporary copy of the build, into which bugs are injected one at a time. */
export class ScratchBuild {
  readonly root: string;

  constructor(protected readonly projectRoot: string) {
    this.root = mkdtempSync(join(tmpdir(), 'orrery-mutants-'));
    const filter = (path: string): boolean => !/\.d\.c?ts(\.map)?$/.test(path);
    cpSync(join(projectRoot, 'dist'), join(this.root, 'dist'), { recursive: true, filter });
    cpSync(join(projectRoot, 'package.json'), join(this.root, 'package.json'));
    // A simulated database finds its compiled library by the hash of these sources.
    cpSync(join(projectRoot, 'sim/database/native'), join(this.root, 'sim/database/native'), { recursive: true });
    symlinkSync(join(projectRoot, 'node_modules'), join(this.root, 'node_modules'), 'dir');
  }

  get cli(): string {
    return join(this.root, 'dist/cli/main.js');
  }

  /** Injects one bug. Returns a function that removes it. */
  async plant(bug: Mutation): Promise<() => void> {
    const planted = plant(bug, (file) => readFileSync(join(this.projectRoot, file), 'utf8'));
    // Compile every file before writing any, so that a compile error leaves the copy unchanged.
    const compiled = await Promise.all(
      [...planted].map(async ([file, text]) => ({
        target: join(this.root, 'dist', file.replace(/\.ts$/, '.js')),
        code: await compile(bug, file, text),
      })),
    );
    const originals = compiled.map(({ target }) => ({ target, code: readFileSync(target) }));
    for (const { target, code } of compiled) writeFileSync(target, code);
    return () => {
      for (const { target, code } of originals) writeFileSync(target, code);
    };
  }

  remove(): void {
    rmSync(this.root, { recursive: true, force: true });
  }
}

async function compile(bug: Mutation, file: string, text: string): Promise<string> {
  const { transform } = await import('esbuild');
  try {
    return (await transform(text, { loader: 'ts', target: 'es2025', sourcefile: file })).code;
  } catch (error) {
    throw new UsageError(`planted bug ${bug.name} does not compile: ${(error as Error).message}`);
  }
}
