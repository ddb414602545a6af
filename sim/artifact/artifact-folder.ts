import { closeSync, mkdirSync, openSync, readdirSync, rmSync } from 'node:fs';
import { join, relative, resolve, sep } from 'node:path';
import { readArtifact, writeArtifact, type Artifact, type ScenarioOrigin } from './artifact.js';

/** File names are limited to 255 bytes, including the seed and the extension. */
const NAME_MAX = 100;

/**
 * Writes an artifact into a folder as `SCENARIO-SEED.json` and returns its path. An existing artifact of the same run
 * is overwritten. If any other file has that name, the new file's name gets a suffix.
 */
export function keepArtifact(folder: string, seed: number | string, artifact: Artifact): string {
  mkdirSync(folder, { recursive: true });
  const { file, isClaimed } = claimFile(folder, `${fileNameOf(artifact.scenario.name)}-${seed}`, artifact);
  try {
    writeArtifact(file, artifact);
  } catch (error) {
    if (isClaimed) rmSync(file, { force: true });
    throw error;
  }
  return file;
}

/**
 * Builds the reference from an artifact to its scenario's module. The path is relative to `folder`, which holds the
 * artifact.
 */
export function fileOrigin(
  folder: string,
  source: { readonly sourceFile: string; readonly export: string; readonly hash: string },
): ScenarioOrigin {
  const file = relative(resolve(folder), source.sourceFile).split(sep).join('/');
  return { kind: 'file', file, export: source.export, hash: source.hash };
}

/**
 * Keeps only letters, digits and `._-`. The result is a portable file name that needs no shell quoting and does not
 * look like a flag.
 */
function fileNameOf(scenario: string): string {
  const plain = scenario.replace(/[^A-Za-z0-9._-]/g, '-').replace(/^[.-]+/, '');
  return plain.slice(0, NAME_MAX) || 'scenario';
}

/**
 * Chooses the artifact's file name. It tries `name.json`, `name_2.json` and so on. A name is usable if it is free or if
 * its file holds the same run. Case is ignored, as on many file systems. A new file is created empty right away
 * (`isClaimed`), so that a concurrent hunt cannot choose the same name.
 */
function claimFile(
  folder: string,
  name: string,
  artifact: Artifact,
): { readonly file: string; readonly isClaimed: boolean } {
  for (let n = 1; ; n++) {
    const wanted = `${name}${n === 1 ? '' : `_${n}`}.json`;
    const there = readdirSync(folder).find((other) => other.toLowerCase() === wanted.toLowerCase());
    if (there !== undefined) {
      if (there === wanted && isOfSameRun(join(folder, there), artifact)) {
        return { file: join(folder, there), isClaimed: false };
      }
      continue;
    }
    try {
      closeSync(openSync(join(folder, wanted), 'wx'));
      return { file: join(folder, wanted), isClaimed: true };
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'EEXIST') throw error;
    }
  }
}

function isOfSameRun(file: string, artifact: Artifact): boolean {
  try {
    return textOfRun(readArtifact(file)) === textOfRun(artifact);
  } catch {
    // The file is damaged or not an artifact, so it must not be overwritten.
    return false;
  }
}

/** Serialises the inputs of a run, for comparison. */
function textOfRun({ scenario, seed, setup, plan, arrivals, cutAtMs, minimised, limits, isGuarded }: Artifact): string {
  const { name, origin, params } = scenario;
  const place = origin.kind === 'file' ? `${origin.file}#${origin.export}` : '';
  return JSON.stringify([
    name,
    place,
    params,
    seed,
    setup,
    plan,
    arrivals,
    cutAtMs,
    minimised?.property,
    limits,
    isGuarded,
  ]);
}
