import type { ScenarioReference } from '../scenario.js';

/** A scenario that the user named, with the place that it was loaded from. */
export interface OpenedScenario {
  readonly name: string;
  readonly reference: ScenarioReference;
  readonly origin:
    | { readonly kind: 'built-in' }
    | { readonly kind: 'file'; readonly sourceFile: string; readonly export: string; readonly hash: string };
  /** The command-line argument that selects this scenario. */
  readonly text: string;
}
