/** How the load reaches the cluster: over the HTTP API, or from a member that runs `inside` the test's process. */
export const LOAD_MODES = Object.freeze(['http', 'inside'] as const);
export type LoadMode = (typeof LOAD_MODES)[number];

export interface LoadFlags {
  readonly modes: readonly LoadMode[];
  readonly rate: number;
  /** How long to measure, in milliseconds. */
  readonly for: number;
  readonly nodes: number;
  readonly leaderChanges: number;
  readonly report?: string;
  readonly json?: string;
}
