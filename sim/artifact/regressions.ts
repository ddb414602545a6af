import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import type { RunSpec } from '../scenario.js';
import { readArtifact, type Artifact, type Regression } from './artifact.js';
import { BadInputError } from './bad-input.js';

/** A run that once failed and is kept as a regression test. */
export interface KeptRegression extends Regression {
  readonly file: string;
  readonly artifact: Artifact;
}

/**
 * Reads all artifacts in a folder, in name order. An artifact without regression metadata is named after its file.
 * @throws BadInputError that names the folder or file and says how to fix the problem.
 */
export function readRegressions(folder: string): readonly KeptRegression[] {
  const files = namesIn(folder)
    .filter((name) => name.endsWith('.json'))
    .sort();
  return files.map((name) => {
    const file = join(folder, name);
    const artifact = readArtifact(file);
    const broke = artifact.violations[0]?.message ?? 'the run was nondeterministic';
    return { ...(artifact.regression ?? { name: name.replace(/\.json$/, ''), broke }), file, artifact };
  });
}

export function runSpecOf(artifact: Artifact): RunSpec & Pick<Artifact, 'setup' | 'plan'> {
  const { seed, setup, plan, scenario, arrivals, cutAtMs } = artifact;
  return {
    seed,
    setup,
    plan,
    params: scenario.params,
    ...(arrivals === undefined ? {} : { arrivals }),
    ...(cutAtMs === undefined ? {} : { cutAtMs }),
    ...(artifact.recordings && { recordings: artifact.recordings }),
  };
}

function namesIn(folder: string): readonly string[] {
  try {
    return readdirSync(folder);
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException;
    if (code === 'ENOTDIR')
      throw new BadInputError(`${folder}: not a folder. Name the folder that contains the artifacts.`);
    throw new BadInputError(`${folder}: ${code === 'ENOENT' ? 'no such folder' : message}`);
  }
}
