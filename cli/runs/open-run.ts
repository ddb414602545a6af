import { existsSync } from 'node:fs';
import { BUILT_IN_NAMES, builtInReference, PRODUCT_NAMES } from '../../props/built-in-scenarios.js';
import { readArtifact } from '../../sim/artifact/artifact.js';
import type { OpenedScenario } from '../../sim/loading/opened-scenario.js';
import { SavedRun } from '../../sim/saved-run/saved-run.js';
import { UsageError } from '../../terminal/usage-error.js';
import { openUserScenario } from '../../testing/simulate/open-user-scenario.js';

const LOOKS_LIKE_FILE = /[./\\]/;

/** Opens a built-in scenario by name, or a user's file. Throws a user error if it cannot be found or loaded. */
export async function openScenario(text: string): Promise<OpenedScenario> {
  const reference = builtInReference(text);
  if (reference !== undefined && !existsSync(new URL(reference.module)))
    throw new UsageError(`${text} tests Orrery itself, and is not in the package. Run it in a built clone of Orrery`);
  if (reference !== undefined) return { name: text, reference, origin: { kind: 'built-in' }, text };
  if (LOOKS_LIKE_FILE.test(text)) return openUserScenario(text);
  throw new UsageError(
    `unknown scenario ${JSON.stringify(text)}. Use a file such as ./my-scenario.ts; the built-in scenarios are ${[...BUILT_IN_NAMES, ...PRODUCT_NAMES].join(', ')}`,
  );
}

/** Throws `BadInputError` if the file is not a valid artifact. */
export function openSavedRun(file: string, artifact = readArtifact(file)): SavedRun {
  return new SavedRun(file, artifact, openScenario);
}

/** Opens the argument of a command that takes an artifact, or a scenario with `--seed`. */
export async function openRun(
  command: string,
  what: string,
  seed: number | undefined,
): Promise<SavedRun | { readonly scenario: OpenedScenario; readonly seed: number }> {
  if (what.endsWith('.json')) {
    if (seed === undefined) return openSavedRun(what);
    throw new UsageError('--seed cannot be used with an artifact, which already contains its seed');
  }
  if (seed !== undefined) return { scenario: await openScenario(what), seed };
  throw new UsageError(`${command} ${what}: specify a seed with --seed N, or pass an artifact (.json) from a hunt`);
}
