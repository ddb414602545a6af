import type { OpenedScenario } from '../../sim/loading/opened-scenario.js';
import { openScenarioFile } from '../../sim/loading/scenario-file.js';

/** Opens a definitions file, or a scenario in `FILE` or `FILE#EXPORT`. Throws a user error if it cannot be loaded. */
export async function openUserScenario(text: string): Promise<OpenedScenario> {
  const hash = text.lastIndexOf('#');
  const file = hash < 0 ? text : text.slice(0, hash);
  const opened = /\.(ya?ml|json)$/.test(file)
    ? await (await import('./open-definitions.js')).openDefinitions(file)
    : await openScenarioFile(file, hash < 0 ? undefined : text.slice(hash + 1));
  const { name, reference: found, sourceFile, export: exportName, hash: sourceHash } = opened;
  return { name, reference: found, origin: { kind: 'file', sourceFile, export: exportName, hash: sourceHash }, text };
}
