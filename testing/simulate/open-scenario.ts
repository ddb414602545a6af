import { existsSync } from 'node:fs';
import { dirname, resolve } from 'node:path';
import type { ScenarioOrigin } from '../../sim/artifact/artifact.js';
import type { HuntedScenario } from '../../sim/hunt/hunt.js';
import { openScenarioFile } from '../../sim/loading/scenario-file.js';
import { BUILT_IN_NAMES, builtInReference, PRODUCT_NAMES } from '../../props/built-in-scenarios.js';
import { UsageError } from '../../terminal/usage-error.js';

/** A scenario that the user named, with the place that it was loaded from. */
export interface OpenedScenario extends HuntedScenario {
  readonly origin:
    | { readonly kind: 'built-in' }
    | { readonly kind: 'file'; readonly sourceFile: string; readonly export: string; readonly hash: string };
  /** The command-line argument that selects this scenario. */
  readonly text: string;
}

const LOOKS_LIKE_FILE = /[./\\]/;

/**
 * Opens a built-in scenario by name, or a scenario in `FILE` or `FILE#EXPORT`.
 * @throws UsageError or BadInputError if it cannot be found or loaded.
 */
export async function openScenario(text: string): Promise<OpenedScenario> {
  const reference = builtInReference(text);
  if (reference !== undefined) return { name: text, reference, origin: { kind: 'built-in' }, text };
  if (!LOOKS_LIKE_FILE.test(text)) {
    throw new UsageError(
      `unknown scenario ${JSON.stringify(text)}. Use a file such as ./my-scenario.ts; the built-in scenarios are ${[...BUILT_IN_NAMES, ...PRODUCT_NAMES].join(', ')}`,
    );
  }
  const hash = text.lastIndexOf('#');
  const file = hash < 0 ? text : text.slice(0, hash);
  const opened = /\.(ya?ml|json)$/.test(file)
    ? await (await import('./open-definitions.js')).openDefinitions(file)
    : await openScenarioFile(file, hash < 0 ? undefined : text.slice(hash + 1));
  const { name, reference: found, sourceFile, export: exportName, hash: sourceHash } = opened;
  return { name, reference: found, origin: { kind: 'file', sourceFile, export: exportName, hash: sourceHash }, text };
}

/**
 * Opens the scenario that a saved failure artifact refers to. The scenario's path is relative to the artifact's folder.
 */
export async function openOrigin(origin: ScenarioOrigin, artifactFile: string): Promise<OpenedScenario> {
  if (origin.kind === 'built-in') return openScenario(origin.name);
  const file = resolve(dirname(artifactFile), origin.file);
  if (!existsSync(file)) {
    throw new UsageError(
      `${artifactFile} needs the scenario ${file}, but there is no such file. The path is relative to the artifact, ` +
        'so move the artifact or the scenario back. To copy an artifact, use `orrery regressions FOLDER --keep ARTIFACT`.',
    );
  }
  return openScenario(`${file}#${origin.export}`);
}
